/* Prints the lines of a dump, as text or JSON (see format.h). Programs read the
 * JSON, so its fields must keep their names and their order. */

#include "src/dump/format.h"

#include <inttypes.h>
#include <stdio.h>

#include "snap/snapshotter.h"
#include "src/base/text.h"

/* --- log records in a dump --- */

static void format_hard_state(struct out *o, const struct hard_state *hs)
{
    out_number(o, "term", "hard state: term ", hs->term);
    out_number(o, "vote", ", vote ", hs->vote);
    out_number(o, "commit", ", commit ", hs->commit);
}

void format_member(struct out *o, const char *wal, const char *snap)
{
    out_begin(o, "member");
    out_string(o, "wal", "log: ", wal);
    out_string(o, "snap", "\nsnapshots: ", snap);
    out_end(o);
}

void format_segment(struct out *o, const char *file, uint64_t size)
{
    out_begin(o, "segment");
    out_string(o, "file", "\nsegment ", file);
    out_number(o, "size", ", ", size);
    out_words(o, " bytes\n%10s %8s  %-8s  %-8s  %s", "offset", "size", "crc",
              "state", "record");
    out_end(o);
}

void format_sync_mark(struct out *o, const struct sync_mark *w)
{
    char file[SEGMENT_NAME_BYTES];

    segment_name_format(w->segment, file);
    out_begin(o, "witness");
    out_string(o, "file", "\nwitness: ", file);
    out_number(o, "offset", " is synced up to offset ", w->offset);
    out_number(o, "last_index", ", last index ", w->last_index);
    out_number(o, "commit", ", commit ", w->commit);
    out_end(o);
}

/* Append the content of a record. Returns false if the content cannot be
 * decoded. */
static bool format_content(struct out *o, const struct record *rec)
{
    struct bytes data = rec->pb.data;
    struct raft_entry *e;
    struct hard_state hs;
    struct walpb_snapshot snap;

    switch ((enum walpb_record_type)rec->pb.type) {
    case WALPB_METADATA:
        out_words(o, "metadata"); /* this record never has data */
        return true;
    case WALPB_ENTRY:
        if (raft_entry_decode(data, &e) < 0) {
            return false;
        }
        out_open(o, "entry", nullptr, "{");
        out_string(o, "kind", nullptr, "entry");
        format_entry(o, e);
        out_close(o, "}");
        raft_entry_unref(e);
        return true;
    case WALPB_STATE:
        if (hard_state_decode(data, &hs) < 0) {
            return false;
        }
        format_hard_state(o, &hs);
        return true;
    case WALPB_CRC:
        out_words(o, "crc");
        if (record_is_seal(rec)) {
            out_hex(o, "seals", data);
            out_words(o, ", checksum of all records since the last one");
        }
        return true;
    case WALPB_SNAPSHOT:
        if (walpb_snapshot_decode(data, &snap) < 0) {
            return false;
        }
        out_number(o, "index", "snapshot ", snap.index);
        out_number(o, "term", ", term ", snap.term);
        return true;
    }
    UNREACHABLE();
}

void format_record(struct out *o, uint64_t off, const struct record *rec,
                   enum record_fit crc)
{
    static const struct out_label states[] = {
        [RECORD_FITS] = {"ok", "ok"},
        [RECORD_CRC_WRONG] = {"wrong", "WRONG"},
        [RECORD_GROUP_WRONG] = {"group_wrong", "SEAL"},
        [RECORD_NOT_CHECKED] = {"taken", "taken"},
    };
    static const char *const names[] = {
        [WALPB_METADATA] = "metadata", [WALPB_ENTRY] = "entry",
        [WALPB_STATE] = "state",       [WALPB_CRC] = "crc",
        [WALPB_SNAPSHOT] = "snapshot",
    };
    char sum[9];

    /* walpb_record_decode refuses other types. */
    ASSERT(rec->pb.type < ARRAY_LEN(names));
    const char *name = names[rec->pb.type];
    (void)snprintf(sum, sizeof(sum), "%08" PRIx32, rec->pb.crc);
    out_begin(o, "record");
    out_number(o, "offset", nullptr, off);
    out_number(o, "size", nullptr, rec->size);
    out_string(o, "crc", nullptr, sum);
    out_string(o, "crc_state", nullptr, states[crc].name);
    out_string(o, "record", nullptr, name);
    out_words(o, "%10" PRIu64 " %8" PRIu64 "  %s  %-8s  ", off, rec->size, sum,
              states[crc].words);
    if (!format_content(o, rec)) {
        out_words(o, "%s that cannot be decoded", name);
        out_bytes(o, nullptr, ": ", rec->pb.data);
    }
    out_end(o);
}

void format_end(struct out *o, const struct dump_end *end)
{
    static const struct out_label states[] = {
        [DUMP_END_CLEAN] = {"clean", "end of the log"},
        [DUMP_END_WRITING] = {"writing", "still being written: a node is "
                                         "running on this log"},
        [DUMP_END_TORN] = {"torn", "torn"},
        [DUMP_END_DAMAGED] = {"damaged", "STOPS HERE"},
    };

    out_begin(o, "end");
    out_string(o, "file", nullptr, end->file);
    out_number(o, "offset", nullptr, end->offset);
    out_string(o, "state", nullptr, states[end->state].name);
    out_words(o, "%10" PRIu64 " %s", end->offset, states[end->state].words);
    if (end->why != nullptr) {
        out_words(o, ": %s", end->why);
    }
    if (end->state == DUMP_END_TORN) {
        out_number(o, "bytes", "; ", end->bytes);
        out_number(o, "records", " bytes, ", end->records);
        out_words(o, " complete or partial records, which a node would remove "
                     "at its start");
    }
    if (end->why != nullptr) {
        out_string(o, "why", nullptr, end->why);
    }
    out_end(o);
}

void format_log(struct out *o, const struct replay *log)
{
    uint64_t last = replay_last_index(log);
    size_t n_markers;
    const struct entry_id *markers = replay_usable(log, &n_markers);

    out_begin(o, "hard_state");
    out_words(o, "\n");
    format_hard_state(o, &log->hs);
    out_end(o);
    out_begin(o, "log");
    out_number(o, "base_index", nullptr, log->base.index);
    out_number(o, "base_term", nullptr, log->base.term);
    out_number(o, "last_index", nullptr, last);
    out_words(o, "valid log: %zu entries", log->entries.len);
    if (log->entries.len > 0) {
        out_words(o, ", %" PRIu64 " to %" PRIu64, log->base.index + 1, last);
    }
    if (log->base.index > 0) {
        out_words(o, ", after index %" PRIu64 ", term %" PRIu64,
                  log->base.index, log->base.term);
    }
    out_end(o);
    /* In text, the table of records already shows the entries. */
    for (size_t i = 0; o->to->json && i < log->entries.len; i++) {
        out_begin(o, "entry");
        format_entry(o, log->entries.items[i]);
        out_end(o);
    }
    for (size_t i = 0; i < n_markers; i++) {
        out_begin(o, "marker");
        out_number(o, "index", "usable snapshot marker: index ",
                   markers[i].index);
        out_number(o, "term", ", term ", markers[i].term);
        out_end(o);
    }
}

void format_start(struct out *o, const struct entry_id *m)
{
    out_begin(o, "start");
    if (m == nullptr) {
        out_words(o, "\na node cannot start here");
        out_string(o, "index", nullptr, nullptr);
    } else if (m->index == 0) {
        out_words(o, "\na node would start from the beginning");
        out_number(o, "index", nullptr, m->index);
        out_number(o, "term", nullptr, m->term);
    } else {
        out_words(o, "\na node would start from the snapshot");
        out_number(o, "index", " at index ", m->index);
        out_number(o, "term", ", term ", m->term);
    }
    out_end(o);
}

/* --- snapshots in a dump --- */

static void format_amounts(struct out *o, const struct dump_snapshot *s)
{
    if (!s->is_notice) {
        out_number(o, "keys", ", ", s->keys);
        out_words(o, " keys");
    }
    if (s->store != nullptr) {
        out_number(o, "revision", ", revision ", kvstore_revision(s->store));
        out_number(o, "compacted", ", compacted ", kvstore_compacted(s->store));
        out_number(o, "leases", ", ", kvstore_n_leases(s->store));
        out_words(o, " leases");
    }
}

static void format_ids(struct out *o, const char *name, const char *words,
                       const struct id_list *l)
{
    out_open(o, name, l->n > 0 ? words : nullptr, "[");
    for (size_t i = 0; i < l->n; i++) {
        out_number(o, "", " ", l->ids[i]);
    }
    out_close(o, "]");
}

static void format_members(struct out *o, const struct raft_snapshot *snap)
{
    out_open(o, "members", nullptr, "[");
    for (size_t i = 0; i < snap->n_members; i++) {
        out_open(o, "", nullptr, "{");
        out_number(o, "id", "\n  member ", snap->members[i].id);
        out_bytes(o, "url", ": ", text_bytes(snap->members[i].url));
        out_close(o, "}");
    }
    out_close(o, "]");
}

/* Append the details of a snapshot. The text format lists the members last,
 * because each takes a separate line. */
static void format_state(struct out *o, const struct dump_snapshot *s)
{
    const struct raft_snapshot *snap = s->snap;
    const struct conf_state *cs = &snap->conf_state;

    out_number(o, "index", "index ", snap->index);
    out_number(o, "term", ", term ", snap->term);
    if (!o->to->json) {
        format_amounts(o, s);
    }
    format_ids(o, "voters", ", voters", &cs->voters);
    format_ids(o, "learners", ", learners", &cs->learners);
    format_ids(o, "voters_outgoing", ", outgoing voters", &cs->voters_outgoing);
    format_ids(o, "learners_next", ", next learners", &cs->learners_next);
    out_flag(o, "auto_leave", ", auto leave", cs->auto_leave);
    if (o->to->json) {
        format_amounts(o, s);
        format_members(o, snap);
    }
    format_identity(o, &snap->identity);
    format_attributes(o,
                      (struct bytes){snap->attributes, snap->attributes_len});
    if (snap->always_one) {
        out_flag(o, "always_one", ", never another member", true);
    }
    if (!o->to->json) {
        format_members(o, snap);
    }
}

void format_snapshot(struct out *o, const struct dump_snapshot *s)
{
    const char *state = s->snap == nullptr ? "damaged"
                        : s->is_notice     ? "notice"
                                           : "ok";

    out_begin(o, "snapshot");
    out_string(o, "file", "\nsnapshot ", s->file);
    out_number(o, "size", ", ", s->size);
    out_words(o, " bytes: ");
    out_string(o, "state", nullptr, state);
    if (s->snap == nullptr) {
        out_string(o, "why", "DAMAGED: ", s->why);
    } else if (s->is_notice && !o->to->json) {
        out_words(o, "a placeholder; the content is in the %s",
                  snapshot_suffix(s->snap));
    } else {
        format_state(o, s);
    }
    out_end(o);
}

void format_pair(struct out *o, struct bytes key, struct bytes value)
{
    out_begin(o, "pair");
    out_bytes(o, "key", "  ", key);
    out_bytes(o, "value", " = ", value);
    out_end(o);
}

void format_lease(struct out *o, const struct kv_lease *lease)
{
    out_begin(o, "lease");
    out_id(o, "lease", "  lease ", (uint64_t)lease->id);
    out_number(o, "ttl", ", ttl ", lease->ttl);
    if (lease->record.term != 0) {
        out_number(o, "left_ms", ", ", lease->record.left_ms);
        out_words(o, " ms left");
    }
    out_end(o);
}

/* Append a key's value, revisions, version and lease. */
static void format_version(struct out *o, const struct kv_pair *pair)
{
    out_base64(o, "value", " = ", pair->value);
    out_number(o, "revision", " (mod ", pair->numbers.mod);
    out_number(o, "created", ", created ", pair->numbers.created);
    out_number(o, "version", ", version ", pair->numbers.version);
    out_maybe_id(o, "lease", ", lease ", (uint64_t)pair->numbers.lease);
    out_words(o, ")");
}

void format_key(struct out *o, const struct kv_pair *pair)
{
    out_begin(o, "key");
    out_base64(o, "key", "  ", pair->key);
    format_version(o, pair);
    out_end(o);
}

void format_change(struct out *o, const struct kv_change *change)
{
    out_begin(o, "change");
    out_number(o, nullptr, "  change ", change->revision);
    out_string(o, "change", ": ", change->is_deletion ? "delete" : "put");
    out_base64(o, "key", " ", change->pair.key);
    if (change->is_deletion) {
        out_number(o, "revision", nullptr, change->revision);
    } else {
        format_version(o, &change->pair);
    }
    out_end(o);
}
