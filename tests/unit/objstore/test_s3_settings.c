/* Goal: the endpoint and the credentials follow from the settings, and wrong
 * settings are explained. Method: variables and files as users write them, and
 * a bucket in memory. Nothing connects. */

#include "src/objstore/objstore.h"

#include <errno.h>

#include "tests/unit/objstore/bucket_fixture.h"

#define KEYS "aws_access_key_id=KEY\naws_secret_access_key=SECRET\n"

static enum mem_fault deny(void *ctx, const struct s3_exchange *x)
{
    return MEM_DENY;
}

TEST(test_endpoints_follow_from_settings)
{
    static const struct {
        const char *url;
        const char *variables[4];
        const char *expected;
    } cases[] = {
        {"s3://b",
         {"AWS_ENDPOINT_URL="},
         "https://b.s3.us-east-1.amazonaws.com:443/f"},
        {"s3://a.b/p",
         {"AWS_ENDPOINT_URL=", "AWS_DEFAULT_REGION=cn-north-1"},
         "https://s3.cn-north-1.amazonaws.com.cn:443/a.b/p/f"},
        {"s3://b",
         {"AWS_ENDPOINT_URL=http://[::1]/s3/"},
         "http://::1:80/s3/b/f"},
        {"s3://b",
         {"AWS_ENDPOINT_URL_S3=https://localhost:9",
          "AWS_S3_ADDRESSING_STYLE=virtual"},
         "https://b.localhost:9/f"},
        {"s3://b",
         {"AWS_ENDPOINT_URL=", "AWS_CONFIG_FILE=config"},
         "https://localhost:443/b/f"},
        {"s3://b",
         {"AWS_ENDPOINT_URL=", "AWS_ACCESS_KEY_ID=",
          "AWS_WEB_IDENTITY_TOKEN_FILE=token"},
         "https://sts.us-east-1.amazonaws.com:443/"},
    };

    sim_vfs_put(disk, "token", text_bytes("WEB"));
    sim_vfs_put(disk, "config",
                text_bytes("[default]\nendpoint_url=https://localhost"));
    way.fault = deny;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        way.variables = cases[i].variables;
        assert_int_equal(reopen(cases[i].url), 0);
        assert_int_equal(put("f"), -EACCES);
        assert_string_equal(way.last_url, cases[i].expected);
    }
}

/* If the endpoint were overlooked, the data would be sent to Amazon. */
TEST(test_shared_file_from_any_editor)
{
    static const char text[] = "[default]\rendpoint_url=https://localhost";
    uint8_t utf16[2 * sizeof(text)] = {0xff, 0xfe};
    const struct bytes files[] = {
        text_bytes("\357\273\277[default]\r\nendpoint_url=https://localhost"),
        text_bytes(text),
        {utf16, sizeof(utf16)},
    };

    for (size_t i = 0; text[i] != '\0'; i++) {
        utf16[2 + 2 * i] = (uint8_t)text[i];
    }
    way.fault = deny;
    way.variables = VARIABLES("AWS_ENDPOINT_URL=", "AWS_CONFIG_FILE=config");
    for_each_row (i, files) {
        sim_vfs_put(disk, "config", files[i]);
        assert_int_equal(reopen("s3://b"), 0);
        assert_int_equal(put("f"), -EACCES);
        assert_string_equal(way.last_url, "https://localhost:443/b/f");
        sim_vfs_remove(disk, "config");
    }
}

/* It may name an endpoint, so the requests must not go to AWS. */
TEST(test_unreadable_config_is_not_taken_for_empty)
{
    struct sim_fault fault = {
        .ops = SIM_CALL_OPEN, .rc = -EACCES, .forever = true};

    way.variables = VARIABLES("AWS_ENDPOINT_URL=", "HOME=home");
    sim_vfs_put(disk, "home/.aws/config", text_bytes("[default]"));
    sim_vfs_fail(disk, fault);
    assert_int_equal(reopen("s3://b"), -EACCES);
    expect_message("home/.aws/config");

    fault.ops |= SIM_CALL_STAT; /* the home directory of another user */
    sim_vfs_fail(disk, fault);
    assert_int_equal(reopen("s3://b"), 0);
}

TEST(test_wrong_settings_are_refused_without_repeating_them)
{
    static const char *const urls[] = {"s3://",
                                       "s3:///p",
                                       "gs://b",
                                       "s3://KEY:SECRET@b/p",
                                       "s3://b/p?key=SECRET",
                                       "s3://b//p",
                                       "s3://b/p\r",
                                       "s3://b/p/..",
                                       "s3://b:9000/p"};
    static const char *const variables[] = {
        "AWS_ENDPOINT_URL=localhost:9",
        "AWS_ENDPOINT_URL=http://a:SECRET@localhost",
        "AWS_ENDPOINT_URL=unix://socket", "AWS_REGION=a.example/"};

    for (size_t i = 0; i < ARRAY_LEN(urls); i++) {
        assert_int_equal(reopen(urls[i]), ERR_INVALID);
        assert_null(strstr(em.text, "SECRET"));
    }
    for (size_t i = 0; i < ARRAY_LEN(variables); i++) {
        way.variables = VARIABLES(variables[i]);
        assert_int_equal(reopen("s3://b"), ERR_INVALID);
        assert_null(strstr(em.text, "SECRET"));
    }
    sim_vfs_put(disk, "config", text_bytes("[default]\nservices = own"));
    way.variables = VARIABLES("AWS_ENDPOINT_URL=", "AWS_CONFIG_FILE=config");
    assert_int_equal(reopen("s3://b"), ERR_INVALID);
}

#define ONE "endpoint_url = http://localhost:1\n"
#define TWO "endpoint_url = http://localhost:2\n"

/* tests/foreign/buckets/test_profiles.py compares more files with botocore. */
TEST(test_a_profile_is_read_by_its_structure)
{
    static const char one[] = "http://localhost:1/b/f";
    static const char *const cases[][2] = {
        {"[profile x]\nservices = s\n" TWO "[services s]\ns3 =\n  " ONE, one},
        {"[profile x]\nservices = s\n" ONE "[services s]\nsts =\n  " TWO, one},
        {"[profile x]\ndynamodb =\n  " TWO ONE, one},
        {"[profile x]\ns3 =\n  " ONE, one},
        {"[profile x]\n" ONE "s3 =\n\taddressing_style = virtual",
         "http://b.localhost:1/f"},
        {"[profile 'x']\n  Endpoint_URL: http://localhost:1", one},
        {"[DEFAULT]\n" ONE "[profile x]", one},
        {"[x]\n" ONE, one},
        {"[x]\n" TWO "[profile x]\n" ONE, one},
        {"[profile x]\nuse_fips_endpoint = true\n" ONE, one},
    };

    way.fault = deny;
    way.variables = VARIABLES("AWS_ENDPOINT_URL=", "AWS_CONFIG_FILE=config",
                              "AWS_PROFILE=x");
    for_each_row (i, cases) {
        sim_vfs_put(disk, "config", text_bytes(cases[i][0]));
        assert_int_equal(reopen("s3://b"), 0);
        assert_int_equal(put("f"), -EACCES);
        assert_string_equal(way.last_url, cases[i][1]);
        sim_vfs_remove(disk, "config");
    }
}

TEST(test_a_doubtful_profile_is_refused_with_its_line)
{
    static const char *const cases[][2] = {
        {ONE, "line 1: begin with a section"},
        {"[profile x]\nhunter2", "line 2: write it as"},
        {"[profile x]\r\n" ONE TWO, "line 3: endpoint_url occurs twice"},
        {"[profile x]\n[profile x]", "line 2: this section occurs twice"},
        {"[profile 'x']\n[profile x]", "line 2: this section is for the same"},
        {"[profile x]\nservices = s\n" ONE, "line 2: services names"},
        {"[profile x]\nregion = far # away", "line 2: region is not"},
        {"[profile x]\noutput = json\n  " ONE, "line 2: output has a value"},
        {"[profile x]\ns3 =\n\u00a0" ONE, "line 3: the key or its indentation"},
        {"[profile x]\n" ONE "s3 =\n " TWO, "line 4: endpoint_url differs"},
        {"[x]\n" ONE "[profile x]", "line 2: endpoint_url is in a section"},
        {"[profile x]\nuse_fips_endpoint = True", "line 2: use_fips_endpoint"},
        {"[profile x]\nignore_configured_endpoint_urls = true\n" ONE,
         "line 2: ignore_"},
        {"[profile x]\nrole_arn = r\n" KEYS, "line 2: role_arn is not"},
        {"[profile x]\naws_access_key_id = K",
         "line 2: aws_access_key_id needs"},
    };

    way.variables = VARIABLES("AWS_ENDPOINT_URL=", "AWS_CONFIG_FILE=config",
                              "AWS_PROFILE=x", "AWS_ACCESS_KEY_ID=");
    for_each_row (i, cases) {
        sim_vfs_put(disk, "config", text_bytes(cases[i][0]));
        assert_true(reopen("s3://b") < 0 || put("f") < 0);
        expect_message("config, line");
        expect_message(cases[i][1]);
        assert_null(strstr(em.text, "hunter2"));
        assert_int_equal(way.n_requests, 0);
        sim_vfs_remove(disk, "config");
    }
    way.variables = VARIABLES("AWS_CONFIG_FILE=~/config");
    assert_int_equal(reopen("s3://b"), ERR_INVALID);
}

TEST(test_keys_come_from_one_file)
{
    way.variables = VARIABLES("AWS_ACCESS_KEY_ID=", "HOME=home");
    sim_vfs_put(disk, "home/.aws/credentials", text_bytes("[default]\n" KEYS));
    sim_vfs_put(disk, "home/.aws/config",
                text_bytes("[default]\naws_session_token = OLD"));
    assert_int_equal(put("f"), 0);
}

TEST(test_both_variables_select_a_profile)
{
    static const struct {
        const char *variables[2];
        const char *expected; /* NULL if the profile is refused */
    } cases[] = {
        {{"AWS_DEFAULT_PROFILE=a"}, "http://localhost:2/b/f"},
        {{"AWS_DEFAULT_PROFILE=a", "AWS_PROFILE=default"},
         "http://localhost:1/b/f"},
        {{"AWS_PROFILE=typo"}, NULL},
        {{"AWS_DEFAULT_PROFILE=typo"}, NULL},
    };

    sim_vfs_put(disk, "config",
                text_bytes("[default]\nendpoint_url=http://localhost:1\n"
                           "[profile a]\nendpoint_url=http://localhost:2\n"));
    for_each_row (i, cases) {
        way.variables = VARIABLES("AWS_ENDPOINT_URL=", "AWS_CONFIG_FILE=config",
                                  cases[i].variables[0], cases[i].variables[1]);
        if (cases[i].expected == NULL) {
            assert_int_equal(reopen("s3://b"), ERR_INVALID);
            expect_message(cases[i].variables[0]);
        } else {
            assert_int_equal(reopen("s3://b"), 0);
            assert_int_equal(put("f"), 0);
            assert_string_equal(way.last_url, cases[i].expected);
        }
    }
}

TEST(test_nothing_is_contacted_without_credentials)
{
    way.variables = VARIABLES("AWS_ACCESS_KEY_ID=");
    assert_int_equal(put("f"), -EACCES);
    expect_message("no credentials");
    assert_int_equal(way.n_requests, 0);
}

TEST(test_shared_file_is_read_again_after_its_keys_were_replaced)
{
    way.variables =
        VARIABLES("AWS_ACCESS_KEY_ID=", "HOME=home", "AWS_PROFILE=x");
    sim_vfs_put(disk, "home/.aws/config",
                text_bytes("[profile x]\nregion = far"));
    sim_vfs_put(
        disk, "home/.aws/credentials",
        text_bytes(
            "[default]\naws_access_key_id=OTHER\n[ x ]\r\n# "
            "aws_access_key_id=OLD\r\naws_access_key_id = "
            "KEY\r\naws_secret_access_key=SECRET\r\n[y]\naws_session_token=T"));
    bucket.region = "far";
    assert_int_equal(reopen("s3://b"), 0);
    assert_int_equal(put("f"), 0);
    bucket.token = "T==";
    sim_vfs_remove(disk, "home/.aws/credentials");
    sim_vfs_put(disk, "home/.aws/credentials",
                text_bytes("[x]\naws_access_key_id=KEY\naws_secret_access_key="
                           "SECRET\naws_session_token=T=="));
    assert_int_equal(put("f"), 0);
}

TEST(test_quoted_values_are_named)
{
    static const char *const cases[][3] = {
        {"AWS_ACCESS_KEY_ID=",
         "aws_access_key_id = \"KEY\"\r\naws_secret_access_key=S",
         "aws_access_key_id has quotes"},
        {"AWS_ACCESS_KEY_ID=",
         "aws_access_key_id=K\naws_secret_access_key='SECRET'",
         "aws_secret_access_key has quotes"},
        {"AWS_ACCESS_KEY_ID=",
         KEYS "aws_session_token=\342\200\234T\342\200\235",
         "aws_session_token has quotes"},
        {"AWS_ENDPOINT_URL=", "endpoint_url=\"https://localhost\"",
         "endpoint_url has quotes"},
        {"AWS_REGION=", "region='far'", "region has quotes"},
        {"AWS_REGION=", "region=\u201efar\u201c", "region has quotes"},
        {"AWS_REGION=\u00abfar\u00bb ", "", "AWS_REGION has quotes"},
        {"AWS_DEFAULT_REGION='far'", "", "AWS_DEFAULT_REGION has quotes"},
        {"AWS_SECRET_ACCESS_KEY=\"SECRET\"", "",
         "AWS_SECRET_ACCESS_KEY has quotes"},
    };
    char text[200];

    for_each_row (i, cases) {
        (void)snprintf(text, sizeof(text), "[default]\n%s", cases[i][1]);
        sim_vfs_put(disk, "config", text_bytes(text));
        way.variables = VARIABLES(cases[i][0], "AWS_CONFIG_FILE=config");
        assert_true(reopen("s3://b") < 0 || put("f") < 0);
        expect_message(cases[i][2]);
        assert_int_equal(way.n_requests, 0);
        sim_vfs_remove(disk, "config");
    }

    /* The variables have the keys, so those in the file do not matter. */
    sim_vfs_put(disk, "config", text_bytes("[default]\naws_access_key_id='K'"));
    way.variables = VARIABLES("AWS_CONFIG_FILE=config");
    assert_int_equal(reopen("s3://b"), 0);
    assert_int_equal(put("f"), 0);
}

TEST(test_keys_of_web_identity_are_renewed)
{
    way.variables = VARIABLES("AWS_ACCESS_KEY_ID=", "AWS_ROLE_ARN=arn:role/a",
                              "AWS_WEB_IDENTITY_TOKEN_FILE=token");
    assert_int_equal(reopen("s3://b"), 0);
    assert_int_equal(put("f"), -EACCES);
    expect_message("open token");
    sim_vfs_put(disk, "token", text_bytes("WEB1\n"));
    bucket.web_token = "WEB1";
    bucket.token = "FIRST";
    assert_int_equal(put("f") + put("f"), 0);
    assert_int_equal(bucket.n_logins, 1);

    bucket.token = "SECOND"; /* the keys expire early */
    assert_int_equal(put("f"), 0);
    assert_int_equal(bucket.n_logins, 2);

    bucket.web_token = "WEB2"; /* STS refuses, but the keys are still valid */
    bucket.now_s += 1800;
    assert_int_equal(put("f") + put("f"), 0);
    assert_int_equal(bucket.n_logins, 3);

    bucket.token = "THIRD";
    assert_int_equal(put("f"), -EACCES);
    expect_message("InvalidIdentityToken");
    sim_vfs_set(disk, "token", 0, text_bytes("WEB2"));
    assert_int_equal(put("f"), 0);
}

#define POD_IDENTITY                                                           \
    "AWS_ACCESS_KEY_ID=", ("AWS_CONTAINER_CREDENTIALS_FULL_"                   \
                           "URI=" MEM_AGENT_URL)

TEST(test_keys_of_pod_identity_are_renewed_before_they_expire)
{
    way.variables =
        VARIABLES(POD_IDENTITY, "AWS_CONTAINER_AUTHORIZATION_TOKEN=UNUSED",
                  "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=token");
    assert_int_equal(put("f"), -EACCES);
    expect_message("open token");
    sim_vfs_put(disk, "token", text_bytes("POD1\n"));
    bucket.web_token = "POD1";
    bucket.token = "FIRST";
    assert_int_equal(put("f"), 0);
    bucket.now_s += 299;
    assert_int_equal(put("f"), 0);
    assert_int_equal(bucket.n_logins, 1);

    bucket.web_token = "POD2"; /* the agent refuses, but the keys are valid */
    bucket.now_s += 1;
    assert_int_equal(put("f") + put("f"), 0);
    assert_int_equal(bucket.n_logins, 2);

    bucket.token = "SECOND";
    assert_int_equal(put("f"), -EACCES);
    expect_message("FULL_URI: 127.0.0.1 responds 400");
    sim_vfs_set(disk, "token", 0, text_bytes("POD2"));
    assert_int_equal(put("f"), 0);
}

TEST(test_pod_identity_comes_after_the_profile)
{
    way.variables = VARIABLES(POD_IDENTITY, "AWS_CONFIG_FILE=config",
                              "AWS_CONTAINER_AUTHORIZATION_TOKEN=POD");
    sim_vfs_put(disk, "config",
                text_bytes("[default]\naws_access_key_id=KEY\n"
                           "aws_secret_access_key=SECRET"));
    assert_int_equal(put("f"), 0);
    assert_int_equal(bucket.n_logins, 0);
    sim_vfs_remove(disk, "config");
    bucket.web_token = "POD";
    bucket.token = "FIRST";
    assert_int_equal(put("f"), 0);
}

TEST(test_wrong_settings_of_pod_identity_contact_nothing)
{
    const char *const *cases[] = {
        VARIABLES("AWS_ACCESS_KEY_ID=",
                  "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=/v2"),
        VARIABLES("AWS_CONTAINER_CREDENTIALS_FULL_URI=/v1", POD_IDENTITY),
        VARIABLES(POD_IDENTITY, "AWS_CONTAINER_AUTHORIZATION_TOKEN=a\nb"),
    };

    for_each_row (i, cases) {
        way.variables = cases[i];
        assert_int_equal(put("f"), -EACCES);
        assert_int_equal(way.n_requests, 0);
    }
}
