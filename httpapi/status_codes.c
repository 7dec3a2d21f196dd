/* Chooses the HTTP status, headers and message for each way in which a request
 * can end. The functions are declared in routes.h. */

#include "httpapi/routes.h"

/* Each 503 has this field. It tells our commands that the response is not that
 * of a proxy, so that they may send a write to another member. */
#define RETRY "Retry-After: 1\r\n"

static bool tags_match(const struct route_tags *tags, uint64_t revision)
{
    for (size_t i = 0; i < tags->n; i++) {
        if (tags->revisions[i] == revision) {
            return true;
        }
    }
    return tags->any && revision > 0;
}

int route_check_tags(const struct route *r, uint64_t revision)
{
    if (r->if_match.is_given && !tags_match(&r->if_match, revision)) {
        return ERR_CHANGED;
    }
    if (revision == 0) {
        return ERR_NOT_FOUND;
    }
    return r->if_none_match.is_given && tags_match(&r->if_none_match, revision)
               ? ROUTE_NOT_MODIFIED
               : 0;
}

struct route_answer route_for_browser(const struct route *r,
                                      struct route_answer a)
{
    if (r->op == ROUTE_WATCH && r->event_source && a.status == 503) {
        a.status = 200;
        a.fields = "Cache-Control: no-store\r\n";
    }
    return a;
}

struct route_answer route_stopping(void)
{
    return (struct route_answer){
        .status = 503,
        .fields = RETRY,
        .text = "this node is shutting down: use another node",
        .close = true,
    };
}

struct route_answer route_joining(const char *why)
{
    return (struct route_answer){.status = 503, .fields = RETRY, .text = why};
}

/* Headers for a response about a single key. They tell caches to check with us
 * before reusing it, and that it depends on the request headers listed in
 * Vary. */
#define FIELDS_OF_KEY                                                          \
    "Cache-Control: no-cache\r\nVary: Accept, X-Consistency, X-Revision\r\n"

static struct route_answer success(const struct route *r)
{
    switch (r->op) {
    case ROUTE_GET:
        return (struct route_answer){.status = 200, .fields = FIELDS_OF_KEY};
    case ROUTE_PUT:
        if (r->respond_async) {
            return (struct route_answer){
                .status = 202,
                .fields = "Preference-Applied: respond-async\r\n",
            };
        }
        return (struct route_answer){.status = 204};
    case ROUTE_DELETE:
    case ROUTE_ADD_MEMBER:
    case ROUTE_REMOVE_MEMBER:
        return (struct route_answer){.status = 204};
    case ROUTE_LIST:
    case ROUTE_WATCH:
    case ROUTE_LINES:
    case ROUTE_ANSWER:
        break; /* response_feed.c responds to lists and watches */
    }
    UNREACHABLE();
}

struct route_answer route_outcome(const struct route *r, int outcome)
{
    static const struct {
        int outcome;
        struct route_answer answer;
    } table[] = {
        {ERR_NOT_FOUND, {404, FIELDS_OF_KEY, "the key does not exist", false}},
        {ROUTE_NOT_MODIFIED, {304, FIELDS_OF_KEY, nullptr, false}},
        {ERR_CHANGED,
         {412, nullptr, "the condition of the request is false", false}},
        {ERR_LEVEL,
         {501, nullptr, "this needs level 3 of the cluster (--level)", false}},
        {ERR_NO_SPACE,
         {507, nullptr, "the keys have reached the limit of --max-data",
          false}},
        {ERR_REVISION_COMPACTED,
         {410, nullptr,
          "this revision is no longer stored: start again without X-Revision",
          false}},
        {ERR_REVISION_FUTURE,
         {400, nullptr,
          "this revision or time is still to come: use an earlier one. A "
          "number without a unit is a revision; 10m means 10 minutes ago",
          false}},
        {ERR_READ_ONLY,
         {405, "Allow: GET, HEAD\r\n",
          "this is a read-only view of an archive: restore it to make a "
          "cluster that accepts writes",
          false}},
        {ERR_TIME_UNCERTAIN,
         {409, nullptr,
          "a clock was wrong at this time, so the state of the keys is "
          "uncertain: use a revision number instead of the time",
          false}},
        {ERR_NO_LEADER,
         {503, RETRY,
          "no leader is known: try again, here or at another node. If this "
          "continues, check that a majority of the members is running",
          false}},
        {ERR_DISK_HANGS,
         {503, RETRY,
          "the disk of this node is full or does not respond: use another node",
          false}},
        {ERR_CORRUPT,
         {503, RETRY,
          "the alarm CORRUPT is active for the data of this node: use another "
          "node",
          false}},
        {ERR_PROPOSAL_DROPPED,
         {503, RETRY,
          "the leader could not accept the request, and nothing was changed: "
          "try again",
          false}},
        {ERR_OVERLOADED,
         {503, RETRY, "too many requests are waiting: try again later", false}},
        {ERR_LIST_ENDED,
         {503, RETRY,
          "the node needed the memory of the old versions that this request "
          "was reading: try again, or raise --history-bytes",
          false}},
        {ERR_AUTH_OLD,
         {503, RETRY, "users or roles changed during the request: try again",
          false}},
        {ERR_PERMISSION_DENIED, {403, nullptr, "permission denied", false}},
        {ERR_OUTCOME_UNKNOWN,
         {504, nullptr,
          "the change was not confirmed, but may have happened or may still "
          "happen: check before you repeat it, or repeat a write with the same "
          "If-Match",
          false}},
        {ERR_NO_MEMBER,
         {404, nullptr,
          "no member has this id: raftexample member list shows the ids",
          false}},
        {ERR_MEMBER_REMOVED,
         {410, nullptr,
          "this id belongs to a removed member, and cannot be used again: "
          "choose a new id",
          false}},
        {ERR_MEMBER_URL_DIFFERS,
         {409, nullptr,
          "a member with this id exists already, and has another URL: choose a "
          "new id",
          false}},
        {ERR_MEMBER_URL_TAKEN,
         {409, nullptr,
          "another member has this URL: choose another URL, or remove that "
          "member first",
          false}},
        {ERR_LAST_VOTER,
         {409, nullptr,
          "the only voter cannot leave or lose its vote: add another voter "
          "first",
          false}},
        {ERR_UNHEALTHY,
         {409, nullptr, "no majority of the voters would be connected", false}},
        {ERR_IS_KEY,
         {409, nullptr, "this path could mean a key or a member", false}},
        {ERR_MEMBER_NEEDED,
         {503, RETRY,
          "the cluster needs this member for a majority until the new member "
          "has caught up: start the new member, and try again",
          false}},
        {ERR_SELF_REMOVED,
         {503, RETRY,
          "this node has been removed from the cluster: use another node",
          true}},
    };

    if (outcome == 0) {
        return success(r);
    }
    if (outcome == ERR_STOPPED) {
        return route_stopping();
    }
    if (outcome == ERR_NOT_FOUND && route_is_of_past(r)) {
        return (struct route_answer){
            404, FIELDS_OF_KEY,
            "the key did not exist at that revision or time", false};
    }
    if (outcome == ERR_CHANGED && r->is_recursive) {
        return (struct route_answer){
            412, nullptr,
            "a key of the folder was written after the revision in X-Revision, "
            "so nothing was deleted: list the keys again",
            false};
    }
    if (outcome == ERR_REFUSED && r->op == ROUTE_LINES) {
        return (struct route_answer){
            409, nullptr, "the request could mean several things", false};
    }
    if (outcome == ERR_READ_ONLY && r->op == ROUTE_WATCH) {
        return (struct route_answer){
            400, nullptr,
            "this view of an archive has no new changes: set Last-Event-ID to "
            "the revision after which to watch",
            false};
    }
    if (outcome == ERR_TIMED_OUT &&
        (r->op == ROUTE_GET || r->op == ROUTE_LIST || r->op == ROUTE_WATCH ||
         r->op == ROUTE_LINES)) {
        /* A read changes nothing, so we avoid status 504. We reserve that for
         * writes that may still take effect. */
        return (struct route_answer){
            503, RETRY,
            "no majority confirmed the read in time: try again, or read this "
            "node's own data, which may be outdated, with X-Consistency: local",
            false};
    }
    if (outcome == ERR_NO_LEADER &&
        (r->op == ROUTE_ADD_MEMBER || r->op == ROUTE_REMOVE_MEMBER)) {
        return (struct route_answer){
            503, RETRY,
            "no leader is known, so the members cannot be changed: start the "
            "members that are down. If a majority is lost for good, "
            "raftexample recover makes a new cluster from the data of this "
            "node",
            false};
    }
    for (size_t i = 0; i < ARRAY_LEN(table); i++) {
        if (table[i].outcome == outcome) {
            if (err_may_have_happened(outcome)) {
                ASSERT(table[i].answer.status != 503);
            }
            return table[i].answer;
        }
    }
    /* We do not know this error. Status 503 would be wrong here, because it
     * promises the client that nothing was changed. */
    return (struct route_answer){
        500, nullptr,
        "internal error: a write may have happened; see the log of this node",
        false};
}

const char *route_failed_condition(const struct route *r, uint64_t revision)
{
    const struct route_tags *match = &r->if_match;

    if (match->is_given && revision == 0) {
        return "the key does not exist, but If-Match requires it";
    }
    if (match->is_given && !tags_match(match, revision)) {
        return match->n == 0 ? "If-Match has no valid ETag: copy the header "
                               "ETag from a response for this key"
                             : "the key has changed, and no longer has the "
                               "ETag in If-Match: read it again";
    }
    return r->if_none_match.any ? "the key exists already"
                                : "the key still has the ETag in If-None-Match";
}

const char *route_missing_folder(const struct route *r, struct bytes key)
{
    if (key.len == 0 || key.data[key.len - 1] != '/' || route_is_of_past(r)) {
        return nullptr;
    }
    return r->op == ROUTE_DELETE
               ? "the key does not exist; to delete all keys of this folder, "
                 "add -H 'X-Recursive: true'"
               : "the key does not exist; to list the keys of this folder, add "
                 "-H 'Accept: application/x-ndjson'";
}

struct route_answer route_refused(enum access_verdict v)
{
    ASSERT(v != ACCESS_GRANTED && v != ACCESS_PENDING);
    if (v == ACCESS_NOT_YET) {
        return (struct route_answer){503, RETRY,
                                     "this node has just started, and has not "
                                     "loaded the users yet: try again",
                                     false};
    }
    if (v == ACCESS_SUSPENDED) {
        return (struct route_answer){503, RETRY, "this member refuses clients",
                                     false};
    }
    if (v == ACCESS_DENIED) {
        return (struct route_answer){403, nullptr, "permission denied", false};
    }
    return (struct route_answer){
        .status = 401,
        .text =
            v == ACCESS_NO_LOGINS  ? ACCESS_NO_LOGINS_TEXT
            : v == ACCESS_NO_USER  ? "a user and a password are needed: send "
                                     "them with curl -u USER:PASSWORD, or send "
                                     "the header Authorization: Bearer TOKEN"
            : v == ACCESS_STRANGER ? ACCESS_STRANGER_TEXT
            : v == ACCESS_ENDED    ? ACCESS_ENDED_TEXT
            : v == ACCESS_NO_SUCH_USER
                ? "there is no user with the name in this certificate"
            : v == ACCESS_OUTDATED ? "users or roles have changed since this "
                                     "token was issued: log in again"
            : v == ACCESS_WRONG_USER
                ? "the user or password is wrong, or the token has expired"
                : "this view needs the token that it has printed: send it "
                  "as Authorization: Bearer TOKEN, or as the password of "
                  "any user name",
    };
}
