/* Goal: a position is accepted only by a history that contains it. Method: ask
 * a lineage whose first leader wrote the indexes 1 to 9. */

#include "httpapi/log_position.h"

#include "proto/lineage.h"
#include "src/base/text.h"
#include "tests/lib/test.h"

static bool is_in(uint64_t epoch, uint64_t index)
{
    struct epoch epochs[] = {{.id = 71, .first_index = 1},
                             {.id = 53, .first_index = 10}};

    return log_position_is_in(
        (struct log_position){epoch, index},
        &(struct lineage){.epochs = epochs, .n_epochs = 2}, 20);
}

TEST(test_position_must_be_inside_its_epoch)
{
    assert_true(is_in(71, 9));
    assert_false(is_in(71, 10));
    assert_true(is_in(53, 20));
    assert_false(is_in(53, 21));
    assert_false(is_in(99, 5));
    assert_true(is_in(0, 0));
}

TEST(test_longest_position_survives_printing)
{
    const struct log_position longest = {UINT64_MAX, UINT64_MAX - 1};
    struct log_position_text printed = log_position_print(longest);
    struct log_position read;

    assert_true(log_position_parse(text_bytes(printed.text), &read));
    assert_true(read.epoch == longest.epoch && read.index == longest.index);
}

TEST(test_malformed_position_changes_nothing)
{
    static const char *const texts[] = {"",      "5",    "5-",  "-5",
                                        "5-6-7", "5--6", "a-1", "5-6 x"};
    struct log_position p = {1, 2};

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        assert_false(log_position_parse(text_bytes(texts[i]), &p));
    }
    assert_true(p.epoch == 1 && p.index == 2);
}
