/* Goal: prefixes open exactly the keys that the manual promises, and come back
 * as they were typed. Method: tables, and random prefixes that we compare with
 * a model that works on text. */

#include "src/kv/prefix_rights.h"

#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "tests/lib/property.h"

#define WORD_SIZE    8
#define PREFIXES_MAX 4

struct typed {
    char prefix[WORD_SIZE];
    enum permission_right right;
};

struct typed_list {
    struct typed items[2 * PREFIXES_MAX];
    size_t n;
};

/* Return a new role of `u` with the rights in `list`. */
static struct role *role_of(struct users *u, const struct typed_list *list)
{
    struct role *role;

    users_insert_role(u, 0, text_bytes("r"));
    role = role_by_name(u, text_bytes("r"), NULL);
    for (size_t i = 0; i < list->n; i++) {
        prefix_rights_add(u, role, list->items[i].prefix, list->items[i].right);
    }
    return role;
}

static void put_right(void *b, const struct permission *p, const char *prefix)
{
    if (prefix == NULL) {
        buf_append_str(b, " ?");
    } else {
        prefix_rights_put_flag(b, p->right, prefix);
    }
}

/* --- examples --- */

TEST(test_prefixes_as_flags)
{
    static const struct {
        struct typed_list typed;
        const char *flags;
    } cases[] = {
        {{{{"/web/", PERMISSION_READ}}, 1}, "--read /web/"},
        {{{{"/web", PERMISSION_BOTH}}, 1}, "--write /web"},
        {{{{"/web*", PERMISSION_READ}}, 1}, "--read '/web*'"},
        {{{{"/web/*", PERMISSION_READ}}, 1}, "--read /web/"},
        {{{{"*", PERMISSION_BOTH}}, 1}, "--write '*'"},
        {{{{"/a b/", PERMISSION_READ}}, 1}, "--read '/a b/'"},
        {{{{"/a", PERMISSION_BOTH}, {"/a", PERMISSION_READ}}, 2}, "--write /a"},
        {{{{"/a", PERMISSION_BOTH}, {"/a/", PERMISSION_READ}}, 2},
         "--write /a"},
        {{{{"/a", PERMISSION_READ}, {"/a/", PERMISSION_BOTH}}, 2},
         "--read /a --write /a/"},
    };

    for_each_row (i, cases) {
        struct users *u = users_new();
        struct buf flags = {0};

        prefix_rights_each(role_of(u, &cases[i].typed), put_right, &flags);
        assert_string_equal(buf_cstr(&flags), cases[i].flags);
        buf_release(&flags);
        users_unref(u);
    }
}

/* Only etcd's API makes these permissions. */
TEST(test_permissions_without_a_prefix)
{
    static const struct {
        const char *key;
        const char *end;
        enum permission_right right;
        const char *nearest; /* "": none */
    } cases[] = {
        {"/a", "", PERMISSION_READ, "/a"},
        {"/a/", "", PERMISSION_READ, "/a/"},
        {"/a/", "/a0", PERMISSION_WRITE, "/a/"},
        {"/a", "/c", PERMISSION_READ, ""},
        {"/a*", "/a+", PERMISSION_READ, ""},
        {"-a", "-b", PERMISSION_READ, ""},
        {"/\n", "/\v", PERMISSION_READ, ""},
    };

    for_each_row (i, cases) {
        const struct permission p = {text_bytes(cases[i].key),
                                     text_bytes(cases[i].end), cases[i].right};
        struct users *u = users_new();
        struct role *role = role_of(u, &(struct typed_list){.n = 0});
        struct buf b = {0};

        assert_int_equal(prefix_rights_nearest(&p, &b),
                         cases[i].nearest[0] != '\0');
        assert_string_equal(buf_cstr(&b), cases[i].nearest);
        buf_reset(&b);
        users_widen_role(u, role, &p);
        prefix_rights_each(role, put_right, &b);
        assert_string_equal(buf_cstr(&b), " ?");
        buf_release(&b);
        users_unref(u);
    }
}

/* --- random prefixes --- */

/* The bytes . and 0 are the neighbours of the slash. */
static void draw_word(struct property *p, char out[WORD_SIZE], size_t len)
{
    for (size_t i = 0; i < len; i++) {
        out[i] = "./0a"[property_below(p, 4)];
    }
    out[len] = '\0';
}

static void draw_prefix(struct property *p, struct typed *out)
{
    bool has_star = property_chance(p, 25);
    size_t len = property_between(p, has_star ? 0 : 1, 3);

    draw_word(p, out->prefix, len);
    /* A star after a slash adds nothing, so it does not come back. A slash
     * alone is the exception, because commands refuse it without a star. */
    if (strcmp(out->prefix, "/") == 0 ||
        (has_star && !text_ends_in(out->prefix, "/"))) {
        memcpy(out->prefix + len, "*", 2);
    }
    out->right = property_chance(p, 50) ? PERMISSION_READ : PERMISSION_BOTH;
    property_note(p, "right %d for %s", (int)out->right, out->prefix);
}

static bool prefix_opens(const char *prefix, const char *key)
{
    size_t len = strcspn(prefix, "*");

    return strncmp(key, prefix, len) == 0 &&
           (prefix[len] == '*' || prefix[len - 1] == '/' || key[len] == '\0' ||
            key[len] == '/');
}

static bool list_opens(const struct typed_list *list, const char *key,
                       enum permission_right right)
{
    bool opens = false;

    for (size_t i = 0; i < list->n; i++) {
        opens |= prefix_opens(list->items[i].prefix, key) &&
                 (right == PERMISSION_READ ||
                  list->items[i].right == PERMISSION_BOTH);
    }
    return opens;
}

static bool role_opens(const struct role *role, const char *key,
                       enum permission_right right)
{
    bool opens = false;

    for (size_t i = 0; i < role->n; i++) {
        const struct permission *q = &role->permissions[i];

        opens |= key_is_in_range(text_bytes(key), q->key, q->end) &&
                 (q->right == right || q->right == PERMISSION_BOTH);
    }
    return opens;
}

static void collect(void *arg, const struct permission *p, const char *prefix)
{
    struct typed_list *list = arg;
    struct typed *t = &list->items[list->n++];

    (void)snprintf(t->prefix, sizeof(t->prefix), "%s",
                   prefix == NULL ? "?" : prefix);
    t->right = (enum permission_right)p->right;
}

static bool has_item(const struct typed_list *list, const struct typed *t)
{
    bool has_it = false;

    for (size_t i = 0; i < list->n; i++) {
        has_it |= strcmp(list->items[i].prefix, t->prefix) == 0 &&
                  list->items[i].right == t->right;
    }
    return has_it;
}

/* A prefix may only be missing afterwards if another one includes it. So we
 * demand that each right comes back as typed, and that nothing is lost. */
PROPERTY(test_random_prefixes)
{
    struct typed_list typed = {.n = property_between(p, 1, PREFIXES_MAX)};
    struct typed_list shown = {.n = 0};
    struct users *u = users_new();
    struct users *again = users_new();
    char key[WORD_SIZE];

    for (size_t i = 0; i < typed.n; i++) {
        draw_prefix(p, &typed.items[i]);
    }
    const struct role *role = role_of(u, &typed);

    for (int i = 0; i < 20; i++) {
        draw_word(p, key, property_between(p, 1, 5));
        property_note(p, "key %s", key);
        PROPERTY_EQ(p, role_opens(role, key, PERMISSION_READ),
                    list_opens(&typed, key, PERMISSION_READ));
        PROPERTY_EQ(p, role_opens(role, key, PERMISSION_WRITE),
                    list_opens(&typed, key, PERMISSION_WRITE));
    }
    prefix_rights_each(role, collect, &shown);
    for (size_t i = 0; i < shown.n; i++) {
        property_note(p, "shown: %s", shown.items[i].prefix);
        PROPERTY_CHECK(p, has_item(&typed, &shown.items[i]));
    }
    PROPERTY_CHECK(p, roles_are_equal(role_of(again, &shown), role));
    users_unref(again);
    users_unref(u);
}
