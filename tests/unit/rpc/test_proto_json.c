/* Goal: JSON is converted to the message that it describes, and back. Anything
 * else is refused, and the error has its position. Method: tables with the
 * messages of etcd. protobuf-c reads the results again. */

#include "src/rpc/proto_json.h"

#include "proto/etcd.pb-c.h"
#include "src/base/alloc.h"
#include "tests/lib/test.h"

static int read_json(const ProtobufCMessageDescriptor *d, const char *text,
                     struct buf *out, struct errmsg *em)
{
    /* The copy has no final 0, so that a read beyond its end is detected. */
    uint8_t *copy = xmemdup(text, strlen(text));
    struct bytes in = {copy, strlen(text)};

    buf_reset(out);
    int rc = json_read_message(d, &in, out, em);
    if (rc == 0 && in.len > 0) {
        rc = 1; /* something follows */
    }
    xfree(copy);
    return rc;
}

static void write_json(const ProtobufCMessageDescriptor *d, struct bytes m,
                       struct buf *out)
{
    struct json_writer w;

    buf_reset(out);
    json_begin(&w, d, out);
    json_write_fields(&w, m);
    json_end(&w);
}

/* Find the places where a piece of the message may end: after each field, and
 * inside a message before its first field. All numbers and lengths are below
 * 128. */
static size_t find_ends(const ProtobufCMessageDescriptor *d, struct bytes m,
                        size_t from, size_t to, size_t *ends, size_t n)
{
    while (from < to) {
        uint8_t tag = m.data[from];
        uint8_t value = m.data[from + 1];
        const ProtobufCFieldDescriptor *f =
            protobuf_c_message_descriptor_get_field(d, tag >> 3);

        from += 2;
        if (f->type == PROTOBUF_C_TYPE_MESSAGE) {
            ends[n++] = from;
            n = find_ends(f->descriptor, m, from, from + value, ends, n);
        }
        from += (tag & 7) == 2 ? value : 0;
        ends[n++] = from;
    }
    return n;
}

/* A long answer arrives in pieces, which may end inside a message. */
TEST(test_pieces)
{
    static const char text[] =
        "{\"header\":{\"revision\":\"7\"},\"succeeded\":true,\"responses\":["
        "{\"response_range\":{\"header\":{\"revision\":\"7\"},\"kvs\":["
        "{\"key\":\"YQ==\",\"version\":\"1\"},{\"key\":\"Yg==\"}],"
        "\"count\":\"2\"}},{\"response_txn\":{\"header\":{},\"responses\":["
        "{\"response_put\":{\"header\":{}}}]}}]}";
    const ProtobufCMessageDescriptor *d = &etcd__txn_response__descriptor;
    struct errmsg em;
    struct buf message = {0};
    struct buf out = {0};
    size_t ends[100];

    assert_int_equal(read_json(d, text, &message, &em), 0);
    size_t n = find_ends(d, buf_bytes(&message), 0, message.len, ends, 0);
    assert_true(n > 20);
    for (size_t i = 0; i < n; i++) {
        struct json_writer meter;
        struct json_writer w;
        size_t at = ends[i];

        buf_reset(&out);
        json_begin(&w, d, &out);
        json_write_fields(&w, (struct bytes){message.data, at});
        json_write_fields(&w,
                          (struct bytes){message.data + at, message.len - at});
        json_end(&w);
        assert_string_equal(buf_cstr(&out), text);

        json_begin(&meter, d, NULL);
        json_write_fields(&meter, (struct bytes){message.data, at});
        json_write_fields(&meter,
                          (struct bytes){message.data + at, message.len - at});
        json_end(&meter);
        assert_int_equal(meter.measured, strlen(text));
    }
    buf_release(&message);
    buf_release(&out);
}

/* A lent value arrives in parts, here as the last field of its messages. */
TEST(test_bytes_in_parts)
{
    static const char text[] =
        "{\"kvs\":[{\"key\":\"YQ==\",\"value\":\"MDEyMzQ1Njc4OQ==\"}]}";
    const ProtobufCMessageDescriptor *d = &etcd__range_response__descriptor;
    struct json_writer w;
    struct errmsg em;
    struct buf message = {0};
    struct buf out = {0};

    assert_int_equal(read_json(d, text, &message, &em), 0);
    size_t at = message.len - strlen("0123456789");
    json_begin(&w, d, &out);
    json_write_fields(&w, (struct bytes){message.data, at});
    for (; at < message.len; at += 3) {
        json_write_fields(&w, (struct bytes){message.data + at,
                                             min_size(message.len - at, 3)});
    }
    json_end(&w);
    assert_string_equal(buf_cstr(&out), text);
    buf_release(&message);
    buf_release(&out);
}

/* If `back` is NULL, the message is converted to the same text. */
TEST(test_messages)
{
    static const struct {
        const ProtobufCMessageDescriptor *d;
        const char *text;
        const char *back;
    } cases[] = {
        {&etcd__range_request__descriptor, "{}", NULL},
        {&etcd__range_request__descriptor, "{\"key\":\"L2E=\"}", NULL},
        {&etcd__range_request__descriptor,
         " { \"key\" : \"L2E\" , \"rangeEnd\" : \"AA\" } ",
         "{\"key\":\"L2E=\",\"range_end\":\"AA==\"}"},
        {&etcd__range_request__descriptor, "{\"key\":\"\\/__-\"}",
         "{\"key\":\"///+\"}"},
        {&etcd__range_request__descriptor, "{\"limit\":-5,\"revision\":\"7\"}",
         "{\"limit\":\"-5\",\"revision\":\"7\"}"},
        {&etcd__range_request__descriptor,
         "{\"sort_order\":\"DESCEND\",\"sortTarget\":3,\"serializable\":true,"
         "\"keys_only\":null}",
         "{\"sort_order\":\"DESCEND\",\"sort_target\":\"MOD\","
         "\"serializable\":true}"},
        {&etcd__range_request__descriptor, "{\"sort_target\":9}", NULL},
        {&etcd__range_request__descriptor,
         "{\"limit\":99.0,\"revision\":\"1e2\",\"sort_target\":30E-1}",
         "{\"limit\":\"99\",\"revision\":\"100\",\"sort_target\":\"MOD\"}"},
        {&etcd__range_request__descriptor,
         "{\"limit\":-0.0e0,\"revision\":9.223372036854775807e18}",
         "{\"limit\":\"0\",\"revision\":\"9223372036854775807\"}"},
        {&etcd__range_request__descriptor,
         "{\"limit\":0e999999999999999999999,"
         "\"revision\":100000000000000000000000e-21}",
         "{\"limit\":\"0\",\"revision\":\"100\"}"},
        {&etcd__range_request__descriptor,
         "{\"limit\":\"\\u0031\",\"revision\":0.00007e+5}",
         "{\"limit\":\"1\",\"revision\":\"7\"}"},
        {&etcd__request_op__descriptor,
         "{\"request_range\":null,\"request_put\":{}}", "{\"request_put\":{}}"},
        {&etcd__compare__descriptor,
         "{\"key\":\"YQ==\",\"lease\":1,\"target\":\"LEASE\"}",
         "{\"key\":\"YQ==\",\"lease\":\"1\",\"target\":\"LEASE\"}"},
        {&etcd__txn_request__descriptor,
         "{\"compare\":[{\"result\":\"GREATER\",\"target\":\"CREATE\","
         "\"key\":\"YQ==\",\"create_revision\":\"0\"},{\"key\":\"Yg==\"}],"
         "\"success\":[{\"request_put\":{\"key\":\"YQ==\",\"value\":\"\"}}],"
         "\"failure\":[]}",
         "{\"compare\":[{\"result\":\"GREATER\",\"target\":\"CREATE\","
         "\"key\":\"YQ==\",\"create_revision\":\"0\"},{\"key\":\"Yg==\"}],"
         "\"success\":[{\"request_put\":{\"key\":\"YQ==\",\"value\":\"\"}}]}"},
        {&etcd__range_request__descriptor,
         "{\"limit\":\"-9223372036854775808\","
         "\"revision\":\"9223372036854775807\",\"sort_order\":-2147483648,"
         "\"sort_target\":2147483647}",
         NULL},
        {&etcd__member_remove_request__descriptor,
         "{\"ID\":\"18446744073709551615\"}", NULL},
        {&etcd__lease_grant_request__descriptor, "{\"TTL\":5,\"ID\":\"-1\"}",
         "{\"TTL\":\"5\",\"ID\":\"-1\"}"},
        {&etcd__member_add_request__descriptor,
         "{\"peerURLs\":[\"http://a:1\",\"\\u00e9\\ud83d\\ude00\\n\\\"\"]}",
         "{\"peerURLs\":[\"http://"
         "a:1\",\"\303\251\360\237\230\200\\n\\\"\"]}"},
    };
    struct errmsg em = {{0}};
    struct buf message = {0};
    struct buf text = {0};

    for_each_row (i, cases) {
        if (read_json(cases[i].d, cases[i].text, &message, &em) != 0) {
            fail_msg("%s: %s", cases[i].text, em.text);
        }
        ProtobufCMessage *m = protobuf_c_message_unpack(
            cases[i].d, NULL, message.len,
            message.data == NULL ? (const uint8_t *)"" : message.data);
        assert_non_null(m);
        protobuf_c_message_free_unpacked(m, NULL);
        write_json(cases[i].d, buf_bytes(&message), &text);
        assert_string_equal(buf_cstr(&text), cases[i].back != NULL
                                                 ? cases[i].back
                                                 : cases[i].text);
    }
    buf_release(&message);
    buf_release(&text);
}

TEST(test_refusals)
{
    static const struct {
        const char *text;
        const char *why;
    } cases[] = {
        {"", "byte 0: an object is expected"},
        {"[]", "byte 0: an object is expected"},
        {"{", "byte 1: a string is expected"},
        {"{\"key\"", "byte 6: : is expected"},
        {"{\"key\":", "byte 7: a string is expected"},
        {"{\"key\":\"", "byte 8: the string does not end"},
        {"{\"key\":\"a b\"}", "byte 12: the string is not in base64"},
        {"{\"key\":\"\\x\"}", "byte 10: an invalid escape"},
        {"{\"key\":\"\\ud83d\\u0000\"}", "byte 14: an invalid escape"},
        {"{\"key\":\"\\", "byte 9: an invalid escape"},
        {"{\"key\":\"a\nb\"}", "byte 9: a control character in a string"},
        {"{\"key\":\"YQ==\"", "byte 13: } or , is expected"},
        {"{\"key\":\"YQ==\",}", "byte 14: a string is expected"},
        {"{\"limit\":1.5}", "byte 12: a whole number is expected"},
        {"{\"limit\":15e-1}", "byte 14: a whole number is expected"},
        {"{\"limit\":1e-999999999999999}", "a whole number is expected"},
        {"{\"limit\":\"x\"}", "byte 12: a whole number is expected"},
        {"{\"limit\":\"1}", "byte 12: the string does not end"},
        {"{\"limit\":\"\"}", "byte 11: a whole number is expected"},
        {"{\"limit\":\" 1\"}", "byte 13: a whole number is expected"},
        {"{\"limit\":\"+1\"}", "byte 13: a whole number is expected"},
        {"{\"limit\":\"1 2\"}", "byte 14: a whole number is expected"},
        {"{\"limit\":\"01\"}", "byte 13: a whole number is expected"},
        {"{\"limit\":01}", "byte 10: } or , is expected"},
        {"{\"limit\":-}", "byte 9: a whole number is expected"},
        {"{\"limit\":true}", "byte 9: a whole number is expected"},
        {"{\"limit\":1e999999999999}", "the number is out of range"},
        {"{\"limit\":99999999999999999999}",
         "byte 29: the number is out of range"},
        {"{\"serializable\":1}", "byte 16: true or false expected"},
        {"{\"sort_order\":\"UP\"}", "byte 18: an unknown name"},
        {"{\"new\"", "byte 6: : is expected"},
        {"{\"new\":", "byte 7: a value is expected"},
        {"{\"new\":x}", "byte 7: a value is expected"},
        {"{\"new\":[1}", "byte 9: ] or , is expected"},
        {"{\"new\":{\"a\"}}", "byte 11: : is expected"},
        {"{\"new\":{1:2}}", "byte 8: a string is expected"},
    };
    struct errmsg em;
    struct buf out = {0};

    for_each_row (i, cases) {
        em.text[0] = '\0';
        assert_int_equal(read_json(&etcd__range_request__descriptor,
                                   cases[i].text, &out, &em),
                         ERR_MALFORMED);
        assert_contains(em.text, cases[i].why);
    }
    buf_release(&out);
}

/* If an object contradicts itself, no part of it is used. */
TEST(test_fields_that_exclude_each_other)
{
    static const char twice[] = "the object has this field twice";
    static const char oneof[] = "the object can have only one of these fields";
    static const struct {
        const ProtobufCMessageDescriptor *d;
        const char *text;
        const char *why;
    } cases[] = {
        {&etcd__range_request__descriptor,
         "{\"key\":\"YQ==\",\"limit\":1,\"key\":\"YQ==\"}", twice},
        {&etcd__range_request__descriptor,
         "{\"range_end\":\"YQ==\",\"rangeEnd\":\"YQ==\"}", twice},
        {&etcd__range_request__descriptor, "{\"key\":null,\"key\":\"YQ==\"}",
         twice},
        {&etcd__txn_request__descriptor, "{\"success\":[],\"success\":[]}",
         twice},
        {&etcd__txn_request__descriptor,
         "{\"success\":[{\"request_put\":{\"key\":\"YQ==\"},"
         "\"requestDeleteRange\":{\"key\":\"YQ==\"}}]}",
         oneof},
        {&etcd__compare__descriptor, "{\"version\":\"1\",\"value\":\"YQ==\"}",
         oneof},
    };
    struct buf out = {0};

    for_each_row (i, cases) {
        struct errmsg em = {{0}};

        assert_int_equal(read_json(cases[i].d, cases[i].text, &out, &em),
                         ERR_MALFORMED);
        assert_contains(em.text, cases[i].why);
    }
    buf_release(&out);
}

/* Services read texts as C strings, so a 0 byte would cut them. */
TEST(test_texts)
{
    static const char *const cases[] = {
        "{\"name\":\"a\\u0000b\"}",
        "{\"name\":\"\\ud800\"}",
        "{\"name\":\"\\udc00\\ud800\"}",
        "{\"new\":\"\\ud800\"}",
    };
    struct errmsg em;
    struct buf out = {0};

    for_each_row (i, cases) {
        assert_int_equal(read_json(&etcd__auth_user_add_request__descriptor,
                                   cases[i], &out, &em),
                         ERR_MALFORMED);
    }
    buf_release(&out);
}

/* Newer clients send fields that are unknown here. */
TEST(test_unknown_fields)
{
    static const char *const values[] = {
        "1",
        "-1.5e+3",
        "true",
        "false",
        "null",
        "\"}\\\"\"",
        "[]",
        "{}",
        "[1,2]",
        "{\"a\":{\"b\":[\"}\", null]}}",
        " { \"key\" : \"Yg==\" } ",
    };
    struct errmsg em;
    struct buf out = {0};
    char text[200];

    for_each_row (i, values) {
        (void)snprintf(text, sizeof(text),
                       "{\"new\":%s,\"key\":\"YQ==\",\"\":%s}", values[i],
                       values[i]);
        assert_int_equal(
            read_json(&etcd__range_request__descriptor, text, &out, &em), 0);
        assert_int_equal(out.len, 3);
        assert_memory_equal(out.data,
                            "\x0a\x01"
                            "a",
                            3);
    }
    buf_release(&out);
}

/* If a number that does not fit in its field were accepted, it would become
 * another one. */
TEST(test_ranges)
{
    static const struct {
        const ProtobufCMessageDescriptor *d;
        const char *text;
    } cases[] = {
        {&etcd__range_request__descriptor, "{\"limit\":9223372036854775808}"},
        {&etcd__range_request__descriptor, "{\"limit\":-9223372036854775809}"},
        {&etcd__range_request__descriptor, "{\"sort_order\":2147483648}"},
        {&etcd__range_request__descriptor, "{\"sort_order\":-2147483649}"},
        {&etcd__watch_create_request__descriptor,
         "{\"filters\":[20955161591]}"},
        {&etcd__member_remove_request__descriptor, "{\"ID\":\"-1\"}"},
        {&etcd__hash_kvresponse__descriptor, "{\"hash\":4294967296}"},
        {&etcd__hash_kvresponse__descriptor, "{\"hash\":-1}"},
    };
    struct buf out = {0};

    for_each_row (i, cases) {
        struct errmsg em = {{0}};

        assert_int_equal(read_json(cases[i].d, cases[i].text, &out, &em),
                         ERR_MALFORMED);
        assert_contains(em.text, "the number is out of range");
    }
    buf_release(&out);
}

/* Without a limit, a client could nest transactions or unknown fields
 * endlessly. */
TEST(test_depth)
{
    static const char *const begins[] = {"{\"success\":[{\"request_txn\":",
                                         "{\"new\":["};
    struct buf text = {0};
    struct buf out = {0};

    for (size_t k = 0; k < ARRAY_LEN(begins); k++) {
        struct errmsg em = {{0}};

        buf_reset(&text);
        for (int i = 0; i < 100000; i++) {
            buf_append_str(&text, begins[k]);
        }
        assert_int_equal(read_json(&etcd__txn_request__descriptor,
                                   buf_cstr(&text), &out, &em),
                         ERR_MALFORMED);
        assert_contains(em.text, "too many objects within each other");
    }
    buf_release(&text);
    buf_release(&out);
}

TEST(test_sequence)
{
    struct bytes in = {(const uint8_t *)" {\"ID\":1}\n{\"ID\":2} ", 19};
    struct errmsg em;
    struct buf out = {0};

    for (unsigned i = 1; i <= 2; i++) {
        buf_reset(&out);
        assert_int_equal(
            json_read_message(&etcd__lease_keep_alive_request__descriptor, &in,
                              &out, &em),
            0);
        assert_int_equal(out.len, 2);
        assert_int_equal(out.data[1], i);
    }
    assert_int_equal(in.len, 0);
    buf_release(&out);
}
