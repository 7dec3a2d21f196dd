/* Goal: a line contains everything that it was made of, readable for programs
 * and for people. Method: tables of lines, and random lines that are converted
 * in both directions. */

#include "src/archive/change_record.h"

#include "src/base/text.h"
#include "tests/lib/property.h"

static void expect_text(const struct line *l, const char *want)
{
    struct buf b = {0};

    line_print(&b, l);
    assert_string_equal(buf_cstr(&b), want);
    buf_release(&b);
}

TEST(test_no_value_makes_a_line_swell)
{
    uint8_t value[1000];
    struct line l = {
        .kind = LINE_PUT,
        .pair = {.key = text_bytes("/a"), .value = {value, sizeof(value)}}};

    for (int c = 0; c <= UINT8_MAX; c++) {
        struct buf b = {0};

        memset(value, c, sizeof(value));
        line_print(&b, &l);
        assert_in_range(b.len, sizeof(value), 2 * sizeof(value) + 100);
        buf_release(&b);
    }
}

TEST(test_lines_are_json)
{
    struct line l = {.kind = LINE_PUT,
                     .second = 1797948127,
                     .revision = 12,
                     .by = text_bytes("anna"),
                     .pair = {.key = text_bytes("/a"),
                              .value = text_bytes("x\n"),
                              .numbers = {12, 12, 1, 0}}};

    expect_text(&l, "{\"time\":\"2026-12-22T14:02:07Z\",\"revision\":12,"
                    "\"key\":\"/a\",\"value\":\"x\\n\",\"by\":\"anna\"}\n");
    l.pair.value = (struct bytes){(const uint8_t *)"\xff", 1};
    l.pair.numbers = (struct kv_numbers){12, 7, 3, 255};
    l.pair.ttl = 60;
    l.is_followed = true;
    l.second = 0;
    l.by = (struct bytes){0};
    expect_text(&l, "{\"revision\":12,\"key\":\"/a\",\"value_base64\":\"/w==\","
                    "\"created\":7,\"version\":3,\"lease\":\"ff\",\"ttl\":60,"
                    "\"more\":true}\n");
    l = (struct line){
        .kind = LINE_DELETION, .revision = 13, .pair.key = text_bytes("/a")};
    expect_text(&l, "{\"revision\":13,\"key\":\"/a\"}\n");
    l.kind = LINE_BEGIN;
    expect_text(&l, "{\"revision\":13,\"begins\":true}\n");
    l.kind = LINE_MARK;
    l.second = l.latest = 1797948127;
    expect_text(&l, "{\"time\":\"2026-12-22T14:02:07Z\",\"revision\":13,"
                    "\"latest\":\"2026-12-22T14:02:07Z\"}\n");
}

TEST(test_what_is_no_line)
{
    static const char *const cases[] = {
        "",
        "{",
        "[]",
        "{\"revision\":-1}",
        "{\"revision\":1,\"time\":\"yesterday\"}",
        "{\"revision\":1,\"key\":\"a\",\"key\":\"b\"}",
        "{\"revision\":1,\"key_base64\":\"?\"}",
        "{\"revision\":1,\"key\":\"a\",\"value\":\"b\",\"created\":2}",
        "{\"revision\":1,\"key\":\"a\",\"value\":\"b\",\"lease\":\"x\"}",
    };
    struct line l;
    struct line_memory m = {0};

    buf_init(&m.text, BUF_UNLIMITED);
    for_each_row (i, cases) {
        assert_false(line_parse(text_bytes(cases[i]), &m, &l));
    }
    /* A later release may add fields. */
    assert_true(
        line_parse(text_bytes("{\"revision\":7,\"colour\":\"red\"}"), &m, &l));
    assert_int_equal(l.kind, LINE_MARK);
    assert_int_equal(l.revision, 7);
    line_memory_release(&m);
}

static struct bytes random_bytes(struct property *p, uint8_t *out, size_t max)
{
    struct bytes v = {out, property_below(p, max)};
    bool is_text = property_chance(p, 50);

    for (size_t i = 0; i < v.len; i++) {
        out[i] = (uint8_t)(is_text ? property_between(p, ' ', '~')
                                   : property_below(p, 256));
    }
    return v;
}

static void expect_same(struct property *p, struct bytes got, struct bytes want)
{
    PROPERTY_EQ(p, got.len, want.len);
    PROPERTY_CHECK(p,
                   got.len == 0 || memcmp(got.data, want.data, got.len) == 0);
}

static void compare(struct property *p, const struct line *got,
                    const struct line *want)
{
    PROPERTY_EQ(p, got->kind, want->kind);
    PROPERTY_EQ(p, got->is_followed, want->is_followed);
    PROPERTY_EQ(p, (uint64_t)got->second, (uint64_t)want->second);
    PROPERTY_EQ(p, (uint64_t)got->latest, (uint64_t)want->latest);
    PROPERTY_EQ(p, got->revision, want->revision);
    expect_same(p, got->by, want->by);
    expect_same(p, got->users, want->users);
    expect_same(p, got->pair.key, want->pair.key);
    expect_same(p, got->pair.value, want->pair.value);
    PROPERTY_EQ(p, got->pair.numbers.created, want->pair.numbers.created);
    PROPERTY_EQ(p, got->pair.numbers.version, want->pair.numbers.version);
    PROPERTY_EQ(p, (uint64_t)got->pair.numbers.lease,
                (uint64_t)want->pair.numbers.lease);
    PROPERTY_EQ(p, got->pair.ttl, want->pair.ttl);
}

/* The bytes of a random line. */
struct content {
    uint8_t key[20];
    uint8_t value[60];
    uint8_t by[8];
};

static struct line random_line(struct property *p, struct content *c)
{
    struct line l = {.kind = (enum line_kind)property_below(p, LINE_BEGIN + 1),
                     .second = (int64_t)property_below(p, 1U << 31),
                     .revision = 1 + property_below(p, 1U << 30)};

    l.latest = l.kind == LINE_MARK && property_chance(p, 50) ? 0 : l.second;
    l.latest += property_chance(p, 20) ? 3600 : 0;
    c->key[0] = 'k';
    if (l.kind == LINE_PUT || l.kind == LINE_DELETION) {
        l.pair.key = random_bytes(p, c->key, sizeof(c->key));
        l.pair.key.len += l.pair.key.len == 0;
        l.by = random_bytes(p, c->by, sizeof(c->by));
        l.is_followed = property_chance(p, 20);
    }
    if (l.kind == LINE_PUT) {
        l.pair.value = random_bytes(p, c->value, sizeof(c->value));
        l.pair.numbers = (struct kv_numbers){
            l.revision, 1 + property_below(p, l.revision),
            1 + property_below(p, 5),
            property_chance(p, 20) ? (int64_t)property_u64(p) : 0};
        l.pair.ttl = l.pair.numbers.lease == 0 ? 0 : property_below(p, 1000);
    }
    if (l.kind == LINE_USERS) {
        l.users = random_bytes(p, c->value, sizeof(c->value));
    }
    return l;
}

PROPERTY(test_there_and_back)
{
    struct content content;
    struct line l = random_line(p, &content);
    struct bytes in;
    struct line got;
    struct buf text = {0};
    struct line_memory m = {0};

    buf_init(&m.text, BUF_UNLIMITED);
    line_print(&text, &l);
    property_note(p, "%s", buf_cstr(&text));
    PROPERTY_CHECK(p, memchr(text.data, '\n', text.len) ==
                          text.data + text.len - 1);
    PROPERTY_CHECK(
        p, line_parse((struct bytes){text.data, text.len - 1}, &m, &got));
    compare(p, &got, &l);

    buf_reset(&m.text);
    line_pack(&m.text, &l);
    line_pack(&m.text, &l);
    in = buf_bytes(&m.text);
    for (int i = 0; i < 2; i++) {
        PROPERTY_CHECK(p, line_unpack(&in, &got));
        compare(p, &got, &l);
    }
    PROPERTY_CHECK(p, !line_unpack(&in, &got));
    buf_release(&text);
    line_memory_release(&m);
}

/* Change a byte after the first one to one that matters in JSON, or remove a
 * piece. */
static void damage(struct property *p, struct buf *text)
{
    static const char bytes[] = "\"\\{}:,u0 -\t\xff";
    size_t at = 1 + property_below(p, text->len);
    size_t n;

    if (at >= text->len) {
        return;
    }
    if (property_chance(p, 50)) {
        text->data[at] = (uint8_t)bytes[property_below(p, sizeof(bytes) - 1)];
        return;
    }
    n = 1 + property_below(p, text->len - at);
    memmove(text->data + at, text->data + at + n, text->len - at - n);
    text->len -= n;
}

/* A line is accepted or refused alike, with and without a space. */
PROPERTY(test_space_changes_nothing)
{
    struct content content;
    struct line l = random_line(p, &content);
    struct line got[2];
    struct buf text[2];
    struct line_memory m[2] = {0};
    bool ok[2];

    for (int i = 0; i < 2; i++) {
        buf_init(&text[i], BUF_UNLIMITED);
        buf_init(&m[i].text, BUF_UNLIMITED);
    }
    line_print(&text[0], &l);
    text[0].len--; /* the newline */
    for (uint64_t n = property_below(p, 3); n > 0; n--) {
        damage(p, &text[0]);
    }
    property_note(p, "%s", buf_cstr(&text[0]));
    buf_append_str(&text[1], "{ ");
    buf_append(&text[1], text[0].data + 1, text[0].len - 1);
    for (int i = 0; i < 2; i++) {
        ok[i] = line_parse(buf_bytes(&text[i]), &m[i], &got[i]);
    }
    PROPERTY_EQ(p, ok[0], ok[1]);
    if (ok[0]) {
        compare(p, &got[0], &got[1]);
    }
    for (int i = 0; i < 2; i++) {
        buf_release(&text[i]);
        line_memory_release(&m[i]);
    }
}
