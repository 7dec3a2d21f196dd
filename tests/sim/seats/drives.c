/* Simulates the volumes that hold the machines' data, and the accidents that
 * wipe, hide, swap or damage them (see world.h). */

#include "src/backup/offline_read.h"
#include "src/base/alloc.h"
#include "src/base/crc32c.h"
#include "src/base/text.h"
#include "src/node/storage/persist.h"
#include "tests/sim/seats/world.h"
#include "wal/record.h"

struct drive *drive_new(void)
{
    struct drive *d = xcalloc(1, sizeof(*d));

    d->disk = sim_vfs_new();
    return d;
}

struct drive *drive_clone(const struct drive *d)
{
    struct drive *copy = xmemdup(d, sizeof(*d));

    copy->worked_on = 0;
    copy->disk = sim_vfs_clone(d->disk);
    sim_vfs_crash(copy->disk, SIM_CRASH_KEEP, NULL);
    return copy;
}

void drive_free(struct drive *d)
{
    if (d != NULL) {
        sim_vfs_free(d->disk);
        xfree(d);
    }
}

/* --- files --- */

static char *log_path(const char *dir, uint64_t id, const char *suffix)
{
    return xasprintf("%s/raftexample-%" PRIu64 "%s", dir, id, suffix);
}

bool drive_read(const struct drive *d, uint64_t id, struct offline_state *out)
{
    struct sim_vfs *copy = sim_vfs_clone(d->disk);
    char *log_dir = log_path(DATA_DIR, id, "");
    char *snap_dir = log_path(DATA_DIR, id, "-snap");
    struct errmsg em;
    int rc = offline_read(sim_vfs_base(copy), NULL, log_dir, snap_dir, false,
                          out, &em);

    xfree(log_dir);
    xfree(snap_dir);
    sim_vfs_free(copy);
    return rc == 0;
}

void drive_delete(struct drive *d, const char *path)
{
    struct vfs_names names;

    sim_vfs_names(d->disk, path, &names);
    for (size_t i = 0; i < names.n; i++) {
        char *below = vfs_join(path, names.names[i]);

        drive_delete(d, below);
        xfree(below);
    }
    vfs_names_release(&names);
    sim_vfs_remove(d->disk, path);
}

size_t drive_count_logs(const struct drive *d, const char *dir)
{
    struct vfs_names names;
    size_t n = 0;

    sim_vfs_names(d->disk, dir, &names);
    for (size_t i = 0; i < names.n; i++) {
        char *below = vfs_join(dir, names.names[i]);

        if (strncmp(names.names[i], "raftexample-", 12) != 0) {
            n += drive_count_logs(d, below);
        } else if (strstr(names.names[i], "-snap") == NULL) {
            n++;
        }
        xfree(below);
    }
    vfs_names_release(&names);
    return n;
}

bool drive_has(const struct drive *d, const char *dir, uint64_t id,
               bool is_snapshots)
{
    char *path = log_path(dir, id, is_snapshots ? "-snap" : "");
    bool has = sim_vfs_hash(d->disk, path) != 0;

    xfree(path);
    return has;
}

/* Return the path of the member's file `i` with this suffix, counted from the
 * newest, or NULL. `half` is as for log_path. The caller frees the path. */
static char *file_path(const struct drive *d, const char *half,
                       const char *suffix, size_t i)
{
    char *dir = log_path(DATA_DIR, d->id, half);
    struct vfs_names names;
    char *path = NULL;

    sim_vfs_names(d->disk, dir, &names);
    for (size_t k = names.n; k-- > 0 && path == NULL;) {
        if (text_ends_in(names.names[k], suffix) && i-- == 0) {
            path = vfs_join(dir, names.names[k]);
        }
    }
    vfs_names_release(&names);
    xfree(dir);
    return path;
}

static char *segment_path(const struct drive *d, size_t i)
{
    return file_path(d, "", ".wal", i);
}

uint32_t drive_hash_log(const struct drive *d)
{
    uint32_t sum = 0;
    char *path;

    for (size_t i = 0; (path = segment_path(d, i)) != NULL; i++) {
        uint32_t hash = sim_vfs_hash(d->disk, path);

        sum = crc32c(sum, &hash, sizeof(hash));
        xfree(path);
    }
    return sum;
}

/* --- accidents --- */

void drive_wipe(struct computer *c)
{
    process_stop(c);
    accident(c->world, c, FACT_WIPE);
    drive_free(c->drive);
    c->drive = drive_new();
    check_note_drives(c->world);
}

static void exchange(struct computer *c)
{
    struct drive *d = c->drive;

    c->drive = c->spare;
    c->spare = d;
    check_note_drives(c->world);
}

void drive_hide(struct computer *c)
{
    process_stop(c);
    accident(c->world, c, FACT_HIDE);
    drive_free(c->spare);
    c->spare = drive_new();
    exchange(c);
}

void drive_swap(struct computer *c)
{
    process_stop(c);
    accident(c->world, c, FACT_RETURN);
    exchange(c);
}

/* Return the offset of the last seal of a segment, or 0. Damage after it looks
 * like a torn write. */
static size_t last_seal(const struct drive *d, const char *path)
{
    size_t len;
    uint8_t *data = sim_vfs_get(d->disk, path, &len);
    size_t last = 0;
    struct record rec;

    for (size_t at = 0;
         at < len &&
         record_decode((struct bytes){data + at, len - at}, &rec) == RECORD_OK;
         at += rec.size) {
        last = record_is_seal(&rec) ? at : last;
    }
    xfree(data);
    return last;
}

/* Return whether a node would find damage, which it does not in padding. */
static bool is_damaged(const struct drive *d)
{
    struct sim_vfs *copy = sim_vfs_clone(d->disk);
    char *log_dir = log_path(DATA_DIR, d->id, "");
    char *snap_dir = log_path(DATA_DIR, d->id, "-snap");
    struct persist_options o = {
        .fs = sim_vfs_base(copy), .wal_dir = log_dir, .snap_dir = snap_dir};
    struct raftnode_recovered found;
    struct persist *st;
    struct errmsg em;
    int rc = persist_open(&o, &st, &found, &em);

    if (rc == 0) {
        raftnode_recovered_release(&found);
        (void)persist_close(st, NULL);
    }
    xfree(log_dir);
    xfree(snap_dir);
    sim_vfs_free(copy);
    return rc == ERR_DAMAGED;
}

/* Change a bit in the newest segment. Returns false, with the bit restored, if
 * that does no damage. */
static bool flip_bit(struct world *w, struct drive *d)
{
    char *path = segment_path(d, 0);
    size_t len = path == NULL ? 0 : last_seal(d, path);
    bool is_done = false;

    if (len > 0) {
        uint32_t at = draw(w, 0, (uint32_t)len - 1);
        uint8_t mask = (uint8_t)(1U << draw(w, 0, 7));

        sim_vfs_flip(d->disk, path, at, mask);
        is_done = is_damaged(d);
        d->flipped = is_done ? mask : 0;
        d->flipped_at = at;
        if (!is_done) {
            sim_vfs_flip(d->disk, path, at, mask);
        }
    }
    xfree(path);
    return is_done;
}

bool drive_break_sector(struct computer *c)
{
    static const char *const files[][2] = {
        {"", ".wal"}, {"", "lock"}, {"-snap", "seat"}};
    uint32_t i = draw(c->world, 0, ARRAY_LEN(files) - 1);
    char *path = file_path(c->drive, files[i][0], files[i][1], 0);

    if (path == NULL) {
        return false;
    }
    accident(c->world, c, FACT_BAD_SECTOR);
    sim_vfs_make_unreadable(c->drive->disk, path);
    xfree(path);
    return true;
}

void drive_damage_snapshot(struct computer *c)
{
    struct world *w = c->world;
    struct sim_vfs *disk = c->drive->disk;
    char *path = file_path(c->drive, "-snap", ".snap2", 0);
    uint32_t at = draw(w, 0, (uint32_t)sim_vfs_size(disk, path) - 1);

    accident(w, c, FACT_SNAPSHOT_DAMAGE);
    if (chance(w, 30)) {
        sim_vfs_make_unreadable(disk, path);
    } else if (chance(w, 30)) {
        sim_vfs_cut(disk, path, at);
    } else {
        sim_vfs_flip(disk, path, at, (uint8_t)(1U << draw(w, 0, 7)));
    }
    xfree(path);
}

void drive_damage(struct computer *c)
{
    struct world *w = c->world;
    char *half;

    process_stop(c);
    if (chance(w, 25) && drive_break_sector(c)) {
        return;
    }
    if (chance(w, 70) && flip_bit(w, c->drive)) {
        accident(w, c, FACT_FLIP);
        return;
    }
    accident(w, c, FACT_HALF);
    c->drive->has_lost_log = chance(w, 50);
    half =
        log_path(DATA_DIR, c->drive->id, c->drive->has_lost_log ? "" : "-snap");
    drive_delete(c->drive, half);
    xfree(half);
}

bool drive_repair(struct computer *c, uint32_t damaged_hash)
{
    struct drive *d = c->drive;

    process_stop(c);
    bool is_possible = d->flipped != 0 && drive_hash_log(d) == damaged_hash;

    if (is_possible) {
        char *path = segment_path(d, 0);

        sim_vfs_flip(d->disk, path, d->flipped_at, d->flipped);
        d->flipped = 0;
        count(c->world, FACT_DAMAGE_REPAIRED);
        xfree(path);
    }
    process_start(c);
    return is_possible;
}
