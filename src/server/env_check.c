/* Finds misspelt environment variables (see env_check.h), and suggests the
 * most similar valid name. */

#include "src/server/env_check.h"

#include <ctype.h>
#include <strings.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/server/flag.h"
#include "src/server/typo.h"

#define PREFIX "RAFTEXAMPLE_"

/* These variables are for other programs of ours. Operators may set those of
 * the commands in a member's settings or container, to run commands there.
 * `lock` sets FENCE for its program, and the scripts in tests use BINARY. */
static const char *const of_other_programs[] = {
    "url",    "login",       "token",      "user",  "password",
    "cacert", "client-cert", "client-key", "fence", "binary",
};

/* Return whether Kubernetes or Docker has set this variable, for a service or a
 * linked container whose name begins with "raftexample". Both set variables
 * that end in _PORT or _PORT_9121_TCP_ADDR. Kubernetes adds _SERVICE_HOST and
 * _SERVICE_PORT. Docker adds _NAME, and a copy of each variable of the other
 * container after _ENV_. But RAFTEXAMPLE_ENV_FILE more likely comes from
 * somebody who believes that we read that file. */
static bool is_of_service(const char *name, const char *value)
{
    const char *port = strstr(name, "_PORT_");

    return (text_ends_in(name, "_PORT") && options_is_service_address(value)) ||
           (port != nullptr && isdigit((unsigned char)port[6])) ||
           text_ends_in(name, "_SERVICE_HOST") ||
           strstr(name, "_SERVICE_PORT") != nullptr ||
           (text_ends_in(name, "_NAME") && value[0] == '/') ||
           (strstr(name, "_ENV_") != nullptr &&
            strcmp(name, PREFIX "ENV_FILE") != 0);
}

/* Return the flag, or the variable of another program, that is most similar to
 * `typed`. Returns NULL if none is similar. */
static const char *find_similar(struct bytes typed)
{
    struct typo t = {.typed = typed};

    for (size_t i = 0; flag_at(i) != nullptr; i++) {
        typo_compare(&t, flag_at(i)->name);
    }
    for (size_t i = 0; i < ARRAY_LEN(of_other_programs); i++) {
        typo_compare(&t, of_other_programs[i]);
    }
    return t.meant;
}

static int check_variable(const char *name, const char *value,
                          struct errmsg *em)
{
    const char *rest = name + strlen(PREFIX);
    const char *last_word = strrchr(rest, '_');
    const char *meant = find_similar(text_bytes(rest));
    char nearest[OPTIONS_VARIABLE_MAX] = "";

    /* People often add a word, as in RAFTEXAMPLE_SECRET_FILE. */
    if (meant == nullptr && last_word != nullptr) {
        meant = find_similar(
            (struct bytes){(const uint8_t *)rest, (size_t)(last_word - rest)});
    }
    if (meant != nullptr) {
        options_variable(text_bytes(meant), nearest);
    }
    if (strcmp(name, nearest) == 0) {
        return 0;
    }
    if (strcasecmp(rest, "TOKENS") == 0) {
        return errmsg_text(em, ERR_INVALID, "%s " FLAG_TOKENS_ADVICE, name);
    }
    if (is_of_service(name, value)) {
        return 0;
    }
    (void)errmsg_text(em, 0, "%s: no such setting%s", name,
                      flag_remark_on_build());
    return meant == nullptr
               ? errmsg_add_advice(em, ERR_INVALID,
                                   ": correct or remove this variable")
               : errmsg_add_advice(em, ERR_INVALID, ": did you mean %s?",
                                   nearest);
}

int environment_check(char *const *variables, struct errmsg *em)
{
    int rc = 0;

    for (; *variables != nullptr && rc == 0; variables++) {
        const char *equals = strchr(*variables, '=');

        if (equals != nullptr &&
            strncasecmp(*variables, PREFIX, strlen(PREFIX)) == 0) {
            AUTO_FREE char *name =
                xasprintf("%.*s", (int)(equals - *variables), *variables);

            rc = check_variable(name, equals + 1, em);
        }
    }
    return rc;
}
