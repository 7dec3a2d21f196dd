/* Encodes and decodes the reports that nodes exchange at /raft/seat (see
 * node_report.h). */

#include "src/autopilot/node_report.h"

#include "proto/pb_table.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/crc32c.h"
#include "src/base/endian.h"

#define STORED_HEAD 8 /* bytes for a stored report's length and checksum */

static const struct pb_member seat_fields[] = {
    PB_MEMBER(1, PB_TEXT, struct seat, url, .max = MEMBER_URL_MAX),
    PB_MEMBER(2, PB_TEXT, struct seat, name, .max = MEMBER_URL_MAX),
    PB_MEMBER(3, PB_NUMBER, struct seat, id),
    PB_MEMBER(4, PB_FLAG, struct seat, is_voter),
    PB_END,
};

#define FIELD(number, kind, ...)                                               \
    PB_MEMBER(number, kind, struct seat_report, __VA_ARGS__)
#define SEATS .members = seat_fields, .size = sizeof(struct seat)

/* Do not reuse the field numbers 24 and 28, which stored reports of release 0.7
 * have. */
static const struct pb_member report_fields[] = {
    FIELD(1, PB_NUMBER, state),
    FIELD(2, PB_NUMBER, process),
    FIELD(3, PB_TEXT, url, .max = MEMBER_URL_MAX),
    FIELD(4, PB_MESSAGES, list, SEATS, .max = MEMBERS_MAX),
    FIELD(5, PB_NUMBER, cluster_name),
    FIELD(6, PB_FLAG, is_copy),
    FIELD(7, PB_NUMBER, id),
    FIELD(8, PB_ARRAY, cluster.id, .size = CLUSTER_ID_SIZE),
    FIELD(9, PB_NUMBER, cluster.level),
    FIELD(10, PB_NUMBER, cluster.origin),
    FIELD(11, PB_NUMBER, leader),
    FIELD(12, PB_NUMBER, term),
    FIELD(13, PB_NUMBER, last_term),
    FIELD(14, PB_NUMBER, last_index),
    FIELD(15, PB_MESSAGES, members, SEATS, .max = MEMBERS_MAX),
    FIELD(16, PB_PACKED, removed, .max = SEAT_REPORT_MAX),
    FIELD(17, PB_NUMBER, granted),
    FIELD(18, PB_TEXT, refusal, .max = SEAT_REPORT_MAX),
    FIELD(19, PB_FLAG, is_held),
    FIELD(20, PB_FLAG, restores),
    FIELD(21, PB_FLAG, is_disputed),
    FIELD(22, PB_TEXT, path, .max = SEAT_REPORT_MAX),
    FIELD(23, PB_MESSAGES, lineage.parents, .members = lineage_parent_fields,
          .size = sizeof(struct lineage_parent), .max = LINEAGE_PARENTS_MAX),
    FIELD(25, PB_NUMBER, commit),
    FIELD(26, PB_NUMBER, revision),
    FIELD(27, PB_NUMBER, written_at),
    FIELD(29, PB_FLAG, is_founding),
    FIELD(30, PB_FLAG, is_serving),
    FIELD(31, PB_NUMBER, archived.point.revision),
    FIELD(32, PB_NUMBER, archived.point.sum),
    FIELD(33, PB_NUMBER, archived.until),
    FIELD(34, PB_FLAG, archived.is_unknown),
    FIELD(35, PB_FLAG, counts_writes),
    FIELD(36, PB_MESSAGES, lineage.epochs, .members = lineage_epoch_fields,
          .size = sizeof(struct epoch), .max = LINEAGE_EPOCHS_MAX),
    FIELD(37, PB_MESSAGES, lineage.marks, .members = lineage_mark_fields,
          .size = sizeof(struct mark), .max = LINEAGE_MARKS_MAX),
    FIELD(38, PB_FLAG, lineage.has_earlier_writes),
    FIELD(39, PB_FLAG, is_loaded),
    FIELD(40, PB_NUMBER, n_present),
    FIELD(41, PB_NUMBER, n_unsure),
    FIELD(42, PB_NUMBER, sum),
    FIELD(43, PB_FLAG, awaits_init),
    FIELD(44, PB_FLAG, has_permission),
    FIELD(45, PB_MESSAGES, losers, SEATS, .max = MEMBERS_MAX),
    FIELD(46, PB_NUMBER, lost_index),
    FIELD(47, PB_TEXT, reason, .max = SEAT_REPORT_MAX),
    FIELD(48, PB_TEXT, cause, .max = SEAT_REPORT_MAX),
    PB_END,
};

void seat_report_encode(const struct seat_report *r, struct buf *out)
{
    (void)pb_table_append(report_fields, r, out);
}

bool seat_report_allows(const char *text)
{
    while ((uint8_t)*text >= ' ' && *text != '\x7f') {
        text++;
    }
    return *text == '\0';
}

/* Replace a missing string with "". Returns false if the string has control
 * characters. */
static bool complete_text(char **text)
{
    if (*text == nullptr) {
        *text = xstrdup("");
    }
    return seat_report_allows(*text);
}

static bool complete_list(struct seat_list *l)
{
    size_t i = 0;

    while (i < l->n && complete_text(&l->items[i].url) &&
           complete_text(&l->items[i].name)) {
        i++;
    }
    return i == l->n;
}

int seat_report_decode(struct bytes in, struct seat_report *out)
{
    *out = (struct seat_report){};
    if (pb_table_decode(report_fields, in, out) < 0 ||
        !complete_text(&out->url) || !complete_text(&out->refusal) ||
        !complete_text(&out->path) || !complete_text(&out->cause) ||
        !complete_list(&out->list) || !complete_list(&out->members) ||
        !complete_list(&out->losers)) {
        seat_report_release(out);
        return ERR_MALFORMED;
    }
    (void)complete_text(&out->reason);
    return 0;
}

void seat_report_release(struct seat_report *r)
{
    xfree(r->url);
    xfree(r->path);
    seat_list_release(&r->list);
    seat_list_release(&r->members);
    seat_list_release(&r->losers);
    lineage_release(&r->lineage);
    xfree(r->removed);
    xfree(r->refusal);
    xfree(r->reason);
    xfree(r->cause);
    *r = (struct seat_report){};
}

void seat_report_copy(struct seat_report *to, const struct seat_report *from)
{
    AUTO_BUF b = {};

    seat_report_encode(from, &b);
    seat_report_release(to);
    int rc = seat_report_decode(buf_bytes(&b), to);
    ASSERT(rc == 0);
}

void seat_report_store(const struct seat_report *r, struct buf *out)
{
    uint8_t head[STORED_HEAD];
    AUTO_BUF body = {};

    seat_report_encode(r, &body);
    put_be(head, body.len, 4);
    put_be(head + 4, crc32c(0, body.data, body.len), 4);
    buf_append(out, head, sizeof(head));
    buf_append(out, body.data, body.len);
}

/* The file `histories` can hold reports that releases 0.6 and 0.7 have sent.
 * Derive the fields that they lack, so that no other code has to know. */
static void complete_stored(struct seat_report *r)
{
    bool was_running = r->state == SEAT_RUNNING;

    /* A report of 0.6 has no commit index, so we go by its log. */
    if (was_running && r->commit == 0) {
        r->commit = r->last_index;
    }
    r->is_loaded = was_running || r->commit != 0;
    /* If the node had a leader, a majority must have been up. */
    r->n_present = r->leader != 0 ? r->members.n / 2 + 1 : 0;
}

bool seat_report_load(struct bytes *in, struct seat_report *out)
{
    if (in->len < STORED_HEAD || get_be(in->data, 4) > in->len - STORED_HEAD) {
        return false;
    }
    struct bytes body = {in->data + STORED_HEAD, (size_t)get_be(in->data, 4)};
    bool is_intact = get_be(in->data + 4, 4) == crc32c(0, body.data, body.len);

    in->data += STORED_HEAD + body.len;
    in->len -= STORED_HEAD + body.len;
    if (!is_intact || seat_report_decode(body, out) < 0) {
        return false;
    }
    if (!out->counts_writes) {
        complete_stored(out);
    }
    return true;
}
