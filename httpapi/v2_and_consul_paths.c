/* Detects requests that are meant for etcd's v2 API or for Consul. See
 * v2_and_consul_paths.h. */

#include "httpapi/v2_and_consul_paths.h"

#include "src/base/text.h"

#define LEAVE_OUT "leave it out"
#define USE_ETAG  "send the key's ETag in the header If-Match"
#define USE_FOLDER                                                             \
    "list a folder with the header Accept: application/x-ndjson, or delete "   \
    "it with X-Recursive: true"
#define USE_WATCH "watch with the header Accept: text/event-stream"

static const struct foreign_option options[] = {
    /* etcd's v2 API */
    {"dir", USE_FOLDER},
    {"noValueOnSuccess", LEAVE_OUT},
    {"prevExist", "send the header If-None-Match: * for false, or If-Match: * "
                  "for true"},
    {"prevIndex", USE_ETAG},
    {"prevValue", USE_ETAG},
    {"quorum", LEAVE_OUT},
    {"recursive", USE_FOLDER},
    {"refresh", "write the key again with the header X-TTL"},
    {"sorted", LEAVE_OUT},
    {"stream", USE_WATCH},
    {"ttl", "send the header X-TTL"},
    {"value", "send the value as the body"},
    {"wait", USE_WATCH},
    {"waitIndex", USE_WATCH},

    /* Consul */
    {"acquire", "PUT the key with the headers If-None-Match: * and X-TTL"},
    {"cas", USE_ETAG ", or If-None-Match: * for a new key"},
    {"consistent", LEAVE_OUT},
    {"dc", LEAVE_OUT},
    {"flags", LEAVE_OUT},
    {"index", USE_WATCH},
    {"keys", USE_FOLDER},
    {"ns", LEAVE_OUT},
    {"partition", LEAVE_OUT},
    {"pretty", LEAVE_OUT},
    {"raw", LEAVE_OUT},
    {"recurse", USE_FOLDER},
    {"release", "DELETE the key with its ETag in the header If-Match"},
    {"separator", "list with the header X-Delimiter"},
    {"stale", "read with the header X-Consistency: local"},
    {"token", "send the header Authorization"},
};

/* Remove the first of the URL-encoded `parameters`, and return its row in our
 * table, or NULL if it has none. */
static const struct foreign_option *take_option(struct bytes *parameters)
{
    struct bytes parameter = text_cut(parameters, '&');
    struct bytes name = text_cut(&parameter, '=');

    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        if (text_is(name, options[i].name)) {
            return &options[i];
        }
    }
    return nullptr;
}

static const struct foreign_option *find_in_query(struct bytes target)
{
    const struct foreign_option *found = nullptr;

    (void)text_cut(&target, '?');
    while (found == nullptr && target.len > 0) {
        found = take_option(&target);
    }
    return found;
}

/* Clients of etcd's v2 API may also send their options as a form, next to the
 * field "value". If we meet an unknown name there, we take the body for an
 * ordinary value. */
static const struct foreign_option *find_in_form(struct bytes body)
{
    const struct foreign_option *found = nullptr;

    while (body.len > 0) {
        const struct foreign_option *o = take_option(&body);

        if (o == nullptr) {
            return nullptr;
        }
        if (found == nullptr && strcmp(o->name, "value") != 0) {
            found = o;
        }
    }
    return found;
}

static bool is_below(struct bytes target, const char *path)
{
    size_t len = strlen(path);

    return text_starts_with(target, path) &&
           (target.len == len || target.data[len] == '/' ||
            target.data[len] == '?');
}

const struct foreign_option *foreign_api_find_option(struct bytes target,
                                                     struct bytes body)
{
    const struct foreign_option *found =
        text_find(target, '?') != nullptr ? find_in_query(target) : nullptr;

    return found == nullptr && is_below(target, "/v2/keys") ? find_in_form(body)
                                                            : found;
}

const char *foreign_api_explain(const struct foreign_option *o,
                                char out[FOREIGN_WHY_SIZE])
{
    (void)snprintf(out, FOREIGN_WHY_SIZE,
                   "the option %s of etcd's v2 API or Consul is not supported: "
                   "%s. If it is part of the key's name, use raftexample put, "
                   "get or del",
                   o->name, o->advice);
    return out;
}

bool foreign_api_has_path(struct bytes target)
{
    return is_below(target, "/v2/keys") || is_below(target, "/v1/kv") ||
           is_below(target, "/v1/session");
}
