/* Checks all flags that take a time, before the command runs. See
 * local_time.h. */

#include "src/cli/local_time.h"

#include "src/base/text.h"
#include "src/os/time_text.h"

static int check_zone(struct errmsg *em)
{
    const char *zone = time_text_unknown_zone();

    if (zone == nullptr) {
        return 0;
    }
    return errmsg_text(
        em, ERR_INVALID,
        "TZ=%s: unknown time zone: use a name such as Europe/Paris "
        "or UTC. If the name is right, install the package tzdata",
        zone);
}

/* Check the time that was typed for `flag`. `typed` is NULL if the flag was not
 * given. */
static int check_moment(const char *flag, const char *typed, int64_t now,
                        struct errmsg *em)
{
    const struct time_zone local = {.is_local = true};
    char first[TIME_TEXT_ZONE_SIZE];
    char last[TIME_TEXT_ZONE_SIZE];
    int64_t second = 0;

    if (typed == nullptr || !time_text_is_local(text_bytes(typed))) {
        return 0;
    }
    /* When daylight saving time ends, one hour of local time occurs twice. If
     * both occurrences are in the past, the parser returns the later one.
     * `twin` is the other occurrence, or equals `second` if there is only
     * one. */
    (void)time_text_parse(text_bytes(typed), now, &second);
    int64_t twin = time_text_twin(second);

    if (twin < second) {
        return errmsg_text(
            em, ERR_INVALID,
            "%s %s: this time occurred twice, because the clocks "
            "were set back. Repeat the command with one of these:\n"
            "  %s %s  (the first time)\n"
            "  %s %s  (the second time)",
            flag, typed, flag, time_text_print_in(twin, local, first), flag,
            time_text_print_in(second, local, last));
    }
    return check_zone(em);
}

int local_time_check(const struct command_line *c, int64_t now,
                     struct errmsg *em)
{
    int rc = c->command->prints_times && !c->json ? check_zone(em) : 0;

    rc = rc < 0 ? rc : check_moment("--at", c->at, now, em);
    rc = rc < 0 ? rc : check_moment("--to", c->target, now, em);
    rc = rc < 0 ? rc : check_moment("--since", c->since, now, em);
    return rc < 0 ? rc : check_moment("--until", c->until, now, em);
}

void local_time_announce(const char *flag, const char *typed, int64_t second)
{
    char time[TIME_TEXT_ZONE_SIZE];

    if (second == 0) {
        return;
    }
    time_text_print_in(second, time_text_zone(text_bytes(typed)), time);
    if (strcmp(typed, time) != 0) {
        (void)fprintf(stderr, "%s %s means %s\n", flag, typed, time);
    }
}
