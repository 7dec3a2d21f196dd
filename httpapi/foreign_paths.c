/* Detects requests that are meant for etcd's v2 API or for Consul. See
 * foreign_paths.h. */

#include "httpapi/foreign_paths.h"

#include "src/base/text.h"

#define NAMES_MAX 8

static const struct api {
    const char *path;
    const char *conditions[NAMES_MAX];
    /* The other parameters that this API allows in a URL-encoded body, besides
     * the conditions. Empty if the API does not use such bodies. */
    const char *fields[NAMES_MAX];
} apis[] = {
    {"/v2/keys",
     {"prevExist", "prevIndex", "prevValue"},
     {"value", "ttl", "dir", "refresh"}},
    {"/v1/kv", {"acquire", "release", "cas"}, {NULL}},
    {"/v1/session", {NULL}, {NULL}},
};

static const struct api *find_other_api(struct bytes target)
{
    struct bytes path;

    if (!text_starts_with(target, "/v")) {
        return NULL; /* the usual case */
    }
    path = text_cut(&target, '?');
    for (size_t i = 0; i < ARRAY_LEN(apis); i++) {
        size_t len = strlen(apis[i].path);

        if (text_starts_with(path, apis[i].path) &&
            (path.len == len || path.data[len] == '/')) {
            return &apis[i];
        }
    }
    return NULL;
}

static bool is_one_of(struct bytes name, const char *const names[NAMES_MAX])
{
    for (size_t i = 0; i < NAMES_MAX && names[i] != NULL; i++) {
        if (text_is(name, names[i])) {
            return true;
        }
    }
    return false;
}

/* Return whether any of the URL-encoded `parameters` is a condition.
 *
 * For a query string, `fields` is NULL. For a request body, it lists the other
 * names that are allowed. If we meet an unknown name there, we take the body
 * for an ordinary value, and return false. */
static bool has_condition(const struct api *api, struct bytes parameters,
                          const char *const *fields)
{
    bool is_found = false;

    while (parameters.len > 0) {
        struct bytes parameter = text_cut(&parameters, '&');
        struct bytes name = text_cut(&parameter, '=');

        if (is_one_of(name, api->conditions)) {
            is_found = true;
        } else if (fields != NULL && !is_one_of(name, fields)) {
            return false;
        }
    }
    return is_found;
}

bool foreign_api_has_condition(struct bytes target, struct bytes body)
{
    const struct api *api = find_other_api(target);
    struct bytes query = target;

    if (api == NULL) {
        return false;
    }
    (void)text_cut(&query, '?');
    return has_condition(api, query, NULL) ||
           (api->fields[0] != NULL && has_condition(api, body, api->fields));
}

bool foreign_api_has_path(struct bytes target)
{
    return find_other_api(target) != NULL;
}
