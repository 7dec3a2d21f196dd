/* Goal: no response of a bucket or of a login, and no setting, crashes the
 * client or makes it loop, and each error has a message of one line. Method:
 * the lines of the input are the URL, the endpoint, the profile and then the
 * responses, which all operations of an objstore get in turn. A tab stands for
 * a line break. */

#include "src/objstore/objstore.h"

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "tests/fuzz/lib/fuzz.h"
#include "tests/lib/mem_bucket.h"
#include "tests/lib/sim_vfs.h"

static struct bytes input;

static void put_lines(struct buf *out, struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        buf_append_byte(out, text.data[i] == '\t' ? '\n' : text.data[i]);
    }
}

/* Respond with the next line, which is STATUS|FIELDS|BODY. */
static int respond(void *ctx, struct s3_exchange *x, struct errmsg *em)
{
    struct bytes line = text_cut(&input, '\n');
    uint64_t status;

    (void)ctx;
    ASSERT(strpbrk(x->target, " \r\n") == NULL);
    if (!text_get_u64(text_cut(&line, '|'), 999, &status)) {
        return errmsg_set(em, ERR_REFUSED, "connect");
    }
    x->status = (int)status;
    put_lines(&x->head, text_cut(&line, '|'));
    put_lines(&x->answer, line);
    return 0;
}

static void check(int rc, const struct errmsg *em)
{
    ASSERT(rc == 0 || (rc < 0 && em->text[0] != '\0'));
    ASSERT(rc == 0 || strpbrk(em->text, "\r\n") == NULL);
}

static int check_name(void *ctx, const char *name, int64_t size,
                      struct errmsg *em)
{
    (void)ctx;
    (void)em;
    ASSERT(text_starts_with(text_bytes(name), "a/"));
    ASSERT(size >= 0);
    return 0;
}

static void use(struct objstore *d)
{
    struct errmsg em = {{0}};
    struct objstore_listing l;
    struct objstore_scan folders = {"a", check_name, .is_shallow = true};
    struct buf content;

    buf_init(&content, 4096);
    check(objstore_list(d, "a", &l, &em), &em);
    check(objstore_get(d, "a/f", &content, &em), &em);
    check(objstore_put(d, "a/f", text_bytes("two parts"), &em), &em);
    check(objstore_sweep(d, "a", &em), &em);
    check(objstore_delete(d, "a/f", &em), &em);
    objstore_read_ahead(d, (const char *[]){"a/f", "a/g"}, 2);
    check(objstore_get(d, "a/f", &content, &em), &em);
    check(objstore_get(d, "a/g", &content, &em), &em);
    check(objstore_scan(d, &folders, &em), &em);
    struct objstore_upload *u = objstore_create(d, "a/f");

    u->keeps_existing = true;
    u->rc = vfs_pwrite(&u->file, "1", 1, 0);
    check(objstore_finish(u, &em), &em);
    objstore_listing_release(&l);
    buf_release(&content);
}

static char *take_setting(const char *name)
{
    struct bytes value = text_cut(&input, '\n');

    return xasprintf("%s%.*s", name, (int)value.len,
                     value.len == 0 ? "" : (const char *)value.data);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    input = (struct bytes){data, len};
    char *url = take_setting("s3://");
    char *endpoint = take_setting("AWS_ENDPOINT_URL=");
    const char *variables[] = {
        endpoint, "AWS_ACCESS_KEY_ID=", "AWS_CONFIG_FILE=file",
        len % 2 ? "AWS_WEB_IDENTITY_TOKEN_FILE=file"
                : "AWS_CONTAINER_CREDENTIALS_FULL_URI=" MEM_AGENT_URL,
        NULL};
    struct sim_vfs *disk = sim_vfs_new();
    struct mem_bucket bucket;
    struct mem_link way;
    struct buf profile = {0};
    struct objstore *d;

    put_lines(&profile, text_cut(&input, '\n'));
    sim_vfs_put(disk, "file", buf_bytes(&profile));
    mem_bucket_init(&bucket);
    mem_link_init(&way, &bucket);
    way.variables = variables;
    way.system.exchange = respond;
    way.system.part_bytes = 8;
    if (objstore_open(url, sim_vfs_base(disk), &way.system, &d, NULL) == 0) {
        use(d);
        objstore_close(d);
    }
    sim_vfs_free(disk);
    buf_release(&profile);
    xfree(endpoint);
    xfree(url);
    return 0;
}
