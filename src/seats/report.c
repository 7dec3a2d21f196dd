/* Encodes and decodes the messages of /raft/seat. */

#include "src/seats/report.h"

#include "proto/pb_table.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"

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

/* Replace an absent text by "". Return whether the text is allowed. */
static bool complete_text(char **text)
{
    *text = *text == NULL ? xstrdup("") : *text;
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
    *out = (struct seat_report){0};
    if (pb_table_decode(report_fields, in, out) < 0 ||
        !complete_text(&out->url) || !complete_text(&out->refusal) ||
        !complete_text(&out->path) || !complete_list(&out->list) ||
        !complete_list(&out->members)) {
        seat_report_release(out);
        return ERR_MALFORMED;
    }
    return 0;
}

void seat_report_release(struct seat_report *r)
{
    xfree(r->url);
    xfree(r->path);
    seat_list_release(&r->list);
    seat_list_release(&r->members);
    xfree(r->removed);
    xfree(r->refusal);
    *r = (struct seat_report){0};
}
