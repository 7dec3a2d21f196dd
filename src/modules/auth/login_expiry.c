/* See login_expiry.h. */

#include "src/modules/auth/login_expiry.h"

#include "src/base/warning.h"
#include "src/machine/revision_times.h"
#include "src/os/time_text.h"

/* We warn this long before a login expires, but only in the last third of its
 * life. */
#define WARNING_S (UINT64_C(30) * 24 * 60 * 60)

uint64_t expiry_now_s(const struct raftnode *node, uint64_t own_s)
{
    int64_t now_s = machine_now(node);

    return now_s > 0 && machine_now_doubt(node) == 0 ? (uint64_t)now_s : own_s;
}

static bool has_valid_file(const struct users *u, const struct user *user,
                           uint64_t now_s)
{
    for (size_t i = user->n_certificates; i-- > 0;) {
        if (user_certificate_state(u, &user->certificates[i], now_s) ==
            LOGIN_VALID) {
            return true;
        }
    }
    return false;
}

/* We cannot know which of a user's files is in use, so a newer one is no reason
 * to be silent. After the last one has expired, we warn for as long again. If
 * nobody has replaced it by then, it was probably meant to end. */
bool expiry_needs_warning(const struct users *u, const struct user *user,
                          const struct user_certificate *c, uint64_t now_s)
{
    uint64_t margin_s = min_u64(WARNING_S, (c->end_s - c->issued_s) / 3);

    if (now_s + margin_s < c->end_s || now_s > c->end_s + margin_s) {
        return false;
    }
    enum login_state state = user_certificate_state(u, c, now_s);

    return state == LOGIN_VALID ||
           (state == LOGIN_EXPIRED && !has_valid_file(u, user, now_s));
}

/* Anybody may see a warning, so it has no names. `raftexample status` gets
 * those from the list of rights. */
void expiry_add_warning(const struct users *u, uint64_t now_s,
                        struct warning_list *list)
{
    uint64_t first_s = UINT64_MAX;
    char time[TIME_TEXT_SIZE];

    for (size_t i = 0; u != nullptr && i < u->users.n; i++) {
        const struct user *user =
            container_of(u->users.items[i], struct user, base);

        for (size_t k = 0; k < user->n_certificates; k++) {
            if (expiry_needs_warning(u, user, &user->certificates[k], now_s)) {
                first_s = min_u64(first_s, user->certificates[k].end_s);
            }
        }
    }
    if (first_s != UINT64_MAX) {
        time_text_print((int64_t)first_s, time);
        warning_add(list, WARNING_LOGIN_EXPIRES, "a login file %s at %s",
                    now_s > first_s ? "expired" : "expires", time);
    }
}

uint64_t expiry_latest_s(const struct users *u, uint64_t now_s)
{
    uint64_t latest_s = 0;

    for (size_t i = 0; u != nullptr && i < u->users.n; i++) {
        const struct user *user =
            container_of(u->users.items[i], struct user, base);

        for (size_t k = 0; k < user->n_certificates; k++) {
            if (user->certificates[k].end_s < now_s) {
                latest_s = max_u64(latest_s, user->certificates[k].end_s);
            }
        }
    }
    return latest_s;
}
