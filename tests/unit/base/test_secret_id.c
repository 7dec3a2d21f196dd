/* Goal: the id of a secret and the name of its CA determine each other, and no
 * other name has an id. Method: tables. */

#include "src/base/secret_id.h"

#include "src/base/text.h"
#include "tests/lib/test.h"

TEST(test_ids_and_names)
{
    static const struct {
        uint8_t key[4];
        uint64_t id;
        const char *name;
    } cases[] = {
        {{0, 0, 0, 0}, 1, "raftexample 00000000"},
        {{0x1f, 0x0c, 0x52, 0xab}, 0x1f0c52ac, "raftexample 1f0c52ab"},
        {{0xff, 0xff, 0xff, 0xff}, 0x100000000, "raftexample ffffffff"},
    };

    for_each_row (i, cases) {
        assert_int_equal(secret_id_of_key(cases[i].key), cases[i].id);
        assert_int_equal(secret_id_of_name(text_bytes(cases[i].name)),
                         cases[i].id);
        assert_string_equal(secret_name_of(cases[i].id).text, cases[i].name);
    }
}

TEST(test_names_of_other_cas)
{
    static const char *const names[] = {
        "",
        "raftexample ",
        "raftexample 1f0c52a",
        "raftexample 1f0c52ab0",
        "raftexample 1F0C52AB",
        "raftexample 1f0c52ag",
        "raftexample 0x0c52ab",
        "raftexample  f0c52ab",
        "Raftexample 1f0c52ab",
        "our company 1f0c52ab",
    };

    for_each_row (i, names) {
        assert_int_equal(secret_id_of_name(text_bytes(names[i])), 0);
    }
    assert_int_equal(secret_id_of_name((struct bytes){0}), 0);
}

TEST(test_adding_to_a_set)
{
    struct secret_set s = {0};

    assert_true(secret_set_add(&s, 0));
    assert_false(secret_set_has(&s, 0));
    for (uint64_t id = 1; id <= 4; id++) {
        assert_false(secret_set_has(&s, id));
        assert_true(secret_set_add(&s, id));
        assert_true(secret_set_add(&s, id));
        assert_true(secret_set_has(&s, id));
        assert_int_equal(s.n, id);
    }
    assert_false(secret_set_add(&s, 5));
    assert_false(secret_set_has(&s, 5));
    assert_int_equal(s.n, 4);
}

TEST(test_equal_sets)
{
    static const struct {
        struct secret_set a, b;
        bool are_equal;
    } cases[] = {
        {{{0}, 0}, {{0}, 0}, true},        {{{1, 2}, 2}, {{2, 1}, 2}, true},
        {{{1, 2}, 1}, {{1, 3}, 1}, true},  {{{1}, 1}, {{1, 2}, 2}, false},
        {{{1, 2}, 2}, {{3, 2}, 2}, false}, {{{0}, 0}, {{1}, 1}, false},
    };

    for_each_row (i, cases) {
        assert_int_equal(secret_set_equal(&cases[i].a, &cases[i].b),
                         cases[i].are_equal);
        assert_int_equal(secret_set_equal(&cases[i].b, &cases[i].a),
                         cases[i].are_equal);
    }
}
