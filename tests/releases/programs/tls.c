/* Calls a function of both libraries for members, to check how they link. */

#include <etcdraft/member.h>

int main(void)
{
    return etcdraft_member_tls() == NULL || etcdraft_member_options_size() == 0;
}
