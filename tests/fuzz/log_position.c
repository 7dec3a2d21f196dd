/* Goal: we accept an X-Position header only if it is two numbers with a dash
 * between them, and then read these numbers. Every position that we print is
 * accepted. Method: the input is the header, and also a position. */

#include "httpapi/log_position.h"

#include "src/base/text.h"
#include "tests/fuzz/lib/fuzz.h"

/* Take the digits off the front of `in`, and check that they spell `number`. */
static void take_number(struct fuzz_input *in, uint64_t number)
{
    char room[20];
    struct bytes digits = text_digits(number, room);

    while (in->left > 1 && in->p[0] == '0' && in->p[1] != '-') {
        (void)fuzz_byte(in);
    }
    ASSERT(fuzz_equal(fuzz_take(in, digits.len), digits));
}

static void check_header(struct fuzz_input in)
{
    struct log_position p = {.epoch = 7, .index = 9};

    if (!log_position_parse((struct bytes){in.p, in.left}, &p)) {
        ASSERT(p.epoch == 7 && p.index == 9);
        return;
    }
    take_number(&in, p.epoch);
    ASSERT(fuzz_byte(&in) == '-');
    take_number(&in, p.index);
    ASSERT(in.left == 0);
}

static void check_position(struct fuzz_input in)
{
    struct log_position printed = {.epoch = fuzz_number(&in, 8)};
    struct log_position parsed;

    printed.index = fuzz_number(&in, 8);
    struct log_position_text header = log_position_print(printed);

    ASSERT(log_position_parse(text_bytes(header.text), &parsed));
    ASSERT(parsed.epoch == printed.epoch);
    ASSERT(parsed.index == printed.index);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    check_header((struct fuzz_input){data, len});
    check_position((struct fuzz_input){data, len});
    return 0;
}
