/* Merges the backup and archive times from all members, and saves them to disk.
 * See backup_age.h. */

#include "src/modules/protection/backup_age.h"

#include "src/node/members/members.h"
#include "src/node/machine_services.h"
#include "src/node/storage/note_files.h"

#define NOTE_BACKUP      "last-backup"
#define NOTE_ARCHIVE     "last-archived"
#define NOTE_FIRST_WRITE "first-write"

/* The archive time advances every second, but we only compare it with a limit
 * of two days. So we save it at most this often. We also wait this long before
 * we retry a failed write. */
#define SAVE_PAUSE_S 3600

/* A member with a wrong clock may report a time far in the future. If we took
 * that as the newest backup, we would never warn again. So we compare times by
 * their distance from the present, in either direction. */
static uint64_t distance_s(uint64_t a, uint64_t b)
{
    return a > b ? a - b : b - a;
}

/* Return whichever of `a` and `b` is closer to `now_s`. A time of 0 means
 * unknown, and is ignored. */
static uint64_t closer(uint64_t a, uint64_t b, uint64_t now_s)
{
    if (a == 0 || b == 0) {
        return max_u64(a, b);
    }
    return distance_s(b, now_s) < distance_s(a, now_s) ? b : a;
}

void protection_adopt(struct protection *p, struct hello_protection other,
                      uint64_t now_s)
{
    p->known.backup = closer(p->known.backup, other.backup, now_s);
    p->known.archive = closer(p->known.archive, other.archive, now_s);
    if (other.first_write != 0 && (p->known.first_write == 0 ||
                                   other.first_write < p->known.first_write)) {
        p->known.first_write = other.first_write;
    }
}

/* Return the time from which we expect the next backup, or 0 if we expect
 * none. */
static uint64_t start_of_wait(const struct hello_protection *t)
{
    return t->backup != 0 ? t->backup : t->first_write;
}

uint64_t protection_age_s(const struct protection *p, uint64_t now_s)
{
    uint64_t since = start_of_wait(&p->known);

    if (since == 0) {
        return 0;
    }
    return distance_s(closer(since, p->known.archive, now_s), now_s);
}

/* --- saving and loading the times --- */

/* Read a saved time. If that fails, we only warn and return 0. We will learn
 * the time from the other members, or from the next backup. */
static uint64_t read_time(const struct protection *p, const char *name)
{
    struct errmsg em;
    uint64_t second = 0;

    if (note_read(p->o.fs, p->o.dir, name, &second, &em) < 0) {
        log_warn(raftnode_logger(p->o.node),
                 "%s: the age of the last backup may be unknown", em.text);
        return 0;
    }
    /* A larger value means that the file is damaged. */
    return second <= UINT32_MAX ? second : 0;
}

static void write_notes(void *arg)
{
    struct protection *p = arg;

    p->rc =
        note_write(p->o.fs, p->o.dir, NOTE_BACKUP, p->saving.backup, &p->em);
    if (p->rc == 0) {
        p->rc = note_write(p->o.fs, p->o.dir, NOTE_ARCHIVE, p->saving.archive,
                           &p->em);
    }
    if (p->rc == 0) {
        p->rc = note_write(p->o.fs, p->o.dir, NOTE_FIRST_WRITE,
                           p->saving.first_write, &p->em);
    }
}

static void on_notes_written(void *arg)
{
    struct protection *p = arg;

    p->is_saving = false;
    if (p->rc == 0) {
        p->saved = p->saving;
    } else {
        log_warn(raftnode_logger(p->o.node),
                 "%s: a restart would forget the time of the last backup",
                 p->em.text);
    }
}

static bool is_save_due(const struct protection *p, uint64_t now_s)
{
    uint64_t since = start_of_wait(&p->known);

    if (p->is_saving || since == 0) {
        return false;
    }
    if (since != start_of_wait(&p->saving) ||
        p->known.backup != p->saving.backup) {
        return true;
    }
    bool is_saved = since == start_of_wait(&p->saved) &&
                    p->known.backup == p->saved.backup &&
                    p->known.archive == p->saved.archive;

    return !is_saved && distance_s(now_s, p->saved_s) >= SAVE_PAUSE_S;
}

/* --- start and ticks --- */

void protection_init(struct protection *p, const struct protection_options *o)
{
    *p = (struct protection){.o = *o};
    p->known.backup = read_time(p, NOTE_BACKUP);
    p->known.archive = read_time(p, NOTE_ARCHIVE);
    p->known.first_write = read_time(p, NOTE_FIRST_WRITE);
    p->saving = p->saved = p->known;
}

void protection_tick(struct protection *p, uint64_t now_s)
{
    const struct roster *roster = raftnode_roster(p->o.node);

    for (size_t i = 0; i < roster_size(roster); i++) {
        struct hello h;

        if (raftnode_peer_hello(p->o.node, roster_at(roster, i).id, &h)) {
            protection_adopt(p, h.protection, now_s);
        }
    }
    members_announce_protection(p->o.node, &p->known);
    if (is_save_due(p, now_s)) {
        p->is_saving = true;
        p->saving = p->known;
        p->saved_s = now_s;
        raftnode_work(&p->o.worker, false, write_notes, on_notes_written, p);
    }
}
