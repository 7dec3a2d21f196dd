/* Lets a node write its profile. Only the training build links this file.
 *
 * clang's runtime writes the profile in an exit handler, but a node ends with
 * _exit, which skips those. So scripts/dist/build renames the calls of _exit in
 * our sources to the function below. */

#include <stdlib.h>

int write_profile(void) __asm__("__llvm_profile_write_file");
[[noreturn]] void exit_with_profile(int status);

void exit_with_profile(int status)
{
    _Exit(write_profile() == 0 ? status : EXIT_FAILURE);
}
