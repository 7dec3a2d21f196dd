/* Simulates machines that run with --members, in virtual time.
 *
 * Each process runs the production code in src/autopilot, with a real node, log
 * and store. Unlike in tests/sim/world.h, a machine has no fixed member id.
 * These files make up the simulation:
 *
 *   events.c    time, random numbers and the trace
 *   process.c   a machine's process, and the supervisor that restarts it
 *   network.c   connections between nodes
 *   calls.c     requests to /raft/seat
 *   drives.c    volumes and their accidents
 *   age.c       clusters that are old when the scene begins
 *   clients.c   clients that write and read all the time
 *   check.c     the rules that must hold at every moment
 *   truth.h     the rules for scenes with several histories
 *   scenes.h    the scenes, which each play an accident and check its outcome
 *
 * A "seat" is a peer URL in --members. Seat N is http://dbN:2380, and is the
 * bit 1 << N in a set of seats. The trace calls the machines A to H. Times are
 * in microseconds, unless their names end in _ms. */

#ifndef TESTS_SIM_SEATS_WORLD_H
#define TESTS_SIM_SEATS_WORLD_H

#include "proto/peer_hello.h"
#include "src/base/log.h"
#include "src/base/rng.h"
#include "src/modules/archive/archive.h"
#include "src/autopilot/directory.h"
#include "src/autopilot/supervisor.h"
#include "src/server/options.h"
#include "tests/lib/sim_age.h"
#include "tests/lib/sim_vfs.h"
#include "tests/sim/seats/facts.h"
#include "tests/sim/seats/truth.h"

#define MS             UINT64_C(1000)
#define SECOND         (1000 * MS)
#define TICK           (100 * MS)
#define ELECTION_TICKS 10

#define SEATS    15
#define SEAT(n)  (1U << (n))
#define FIRST(n) (SEAT((n) + 1) - 2) /* the seats 1 to n */

#define DATA_DIR    "data"
#define ARCHIVE_DIR "archive"

#define LINES_KEPT 60
#define LINE_SIZE  640

struct offline_state;

#define DRIVE_VOTERS_MAX 16

/* A volume, and what the checks have recorded about its content. */
struct drive {
    struct sim_vfs *disk;
    uint64_t id;             /* member whose directory it has; 0: none */
    struct cluster *cluster; /* cluster of `id`; NULL if it is not known yet */
    uint64_t directory;      /* number of the directory, which copies keep */
    uint64_t revision;       /* its log has the writes up to this revision */
    unsigned founders;       /* --members when the directory was created */
    bool saw_all_empty;      /* all machines of its process's list were empty */
    bool may_found;    /* `saw_all_empty` when the directory was created */
    bool has_lost_log; /* an accident has left only its snapshots */
    bool has_left;     /* the directory has left its place */
    bool is_copy;      /* the original is still in use elsewhere */
    bool is_diverged;  /* has data that a limit of the design excuses */
    uint8_t flipped;   /* the wrong bit in the newest segment, or 0 */
    uint32_t flipped_at;

    /* Used by truth.c and majority.c. */
    struct keys known;  /* the writes that it knows to be committed */
    uint64_t worked_on; /* the last write that it has applied while it served */
    bool is_restored;   /* the next cluster that begins here is a restore */
    uint64_t member;    /* the id with which its node last ran */
    uint64_t voters[DRIVE_VOTERS_MAX]; /* as that node knew them */
    size_t n_voters;
};

/* The far end of a stream, which is closed once the life of that node ends. */
struct stream {
    struct computer *end;
    uint64_t life;
};

struct peer {
    uint64_t id;
    unsigned seat;
    bool is_unknown; /* has sent a request, but is no member */
    bool has_removed_us;
    struct stream in, out;
    struct hello hello;
    uint64_t process;  /* last process whose stream was read */
    uint64_t heard_at; /* last time at which `in` was not cut */
    uint64_t dial_at;
    uint64_t backoff;
    uint64_t probe_at;
    uint64_t arrives_at; /* time at which the last message to it arrives */
};

/* A request to /raft/seat that has no outcome yet. */
struct call {
    uint64_t number;
    uint64_t deadline;
};

/* A job of a worker thread. */
struct work {
    struct computer *computer;
    void (*run)(void *arg); /* NULL: there is no job */
    void (*done)(void *arg);
    void *arg;
};

struct timer {
    struct computer *computer;
    void (*expire)(struct raftnode *rn);
    uint64_t at;
};

struct client {
    struct computer *computer;
    struct kv_request request;
    uint64_t key; /* 0: no request is pending */
    uint64_t sent_at;
};

enum program {
    PROGRAM_MEMBERS,
    PROGRAM_CLUSTER, /* --id and --cluster */
};

/* What a machine is meant for. Only the judge knows this. */
enum owner {
    OWNER_PRODUCTION,
    OWNER_TRIAL,
    OWNER_FOREIGN,
};

/* The command line of a machine, which applies from its next start on. */
struct flags {
    enum program program;
    unsigned seat;  /* the seat that the process takes for its own */
    unsigned seats; /* --members, or the URLs in --cluster */
    enum if_empty if_empty;
    bool has_archive;
    bool is_copy;
    bool has_own_name;      /* a --cluster-name that no other machine has */
    bool reports_no_epochs; /* as with data from before release 0.8 */
    enum owner owner;
    uint64_t ids[SEATS + 1]; /* the ids in --cluster, by seat */
};

struct computer {
    struct world *world;
    unsigned number;
    struct flags flags;
    struct drive *drive;
    struct drive *spare;  /* a volume that is not mounted, an image, or NULL */
    unsigned spare_seats; /* --members when take_images made `spare` */
    unsigned island;      /* only machines on one island reach each other */
    unsigned cannot_dial; /* a firewall hides these machines from it */
    bool has_no_clients;
    bool is_asleep;
    bool is_supervised; /* the process is started again after its end */
    bool may_exit;      /* exits with status 1 are expected */
    bool loses_power;   /* the power fails when its disk reports an error */

    /* The process. Events are void after `life` has changed, which it does
     * when the process or its node starts or ends. */
    uint64_t life;
    bool is_running;
    bool is_ending;
    struct flags given; /* `flags` at the start */
    unsigned seat;      /* given.seat */
    uint64_t process;
    uint64_t tick; /* duration of a tick by its own clock */
    struct logger lg;
    struct seat_list list;
    struct seat_dir dir;
    struct supervisor *waiting; /* NULL with --cluster */
    struct call *calls;
    size_t n_calls, calls_cap;
    uint64_t n_answers; /* responses to GET that it has sent */

    /* The node. */
    uint64_t id;
    struct persist *persist;
    struct raftnode *node; /* NULL if it does not run */
    struct work works[3];
    struct timer timers[2];
    bool has_turn; /* a turn is scheduled */
    struct peer *peers;
    size_t n_peers, peers_cap;
    uint64_t last_sent; /* enum raft_message_type */
    struct archive archive;
    char snap_dir[64]; /* borrowed by `archive` */
    struct client writer, reader;

    /* Used by check.c. */
    bool is_empty;    /* the process began without data, and has run no node */
    size_t n_checked; /* confirmed writes that were found in the store */
    uint64_t n_removals; /* calls of the disk that can remove a name */

    struct witness witness;
};

struct member {
    uint64_t id;
    uint64_t directory; /* 0 if no node has run with this id */
    bool is_removed;
};

/* A cluster, according to the latest entry that any node has applied. */
struct cluster {
    struct cluster *next;
    struct cluster_identity identity;
    unsigned founders; /* list of its founder; 0 if it began otherwise */
    uint64_t applied;
    unsigned voters, learners; /* sets of seats */
    uint64_t n_changes;        /* changes of `voters` */
    struct member *members;
    size_t n_members, members_cap;
    uint64_t term, leader; /* the latest leader */

    /* Used by majority.c. */
    const struct cluster *parent; /* it was recovered or restored from this */
    bool is_restored;
    unsigned seats; /* all that it has ever had members at */
};

struct write {
    uint64_t key;
    uint64_t revision;
};

/* Rates and limits, which are drawn once for each seed. */
struct weather {
    uint32_t delay_us; /* longest usual delay of a message */
    uint32_t late_percent;
    uint32_t slow_report_percent; /* reports that are stale on arrival */
    uint32_t late_tick_percent;
    uint32_t loss_percent;
    uint32_t bad_post_percent; /* POSTs that are doubled, or lose the answer */
    uint32_t disk_us;          /* longest time of a write */
    uint32_t think_ms;         /* longest time between two writes */
    uint32_t value_bytes;
    uint32_t snapshot_count;
    uint32_t segment_bytes;
};

struct counts {
    uint64_t facts[N_FACTS];
};

/* `c` is NULL for an event of no process. `data` is freed afterwards. */
typedef void event_fn(struct world *w, struct computer *c, void *data);

struct event {
    uint64_t time;
    uint64_t seq; /* order of events at one time */
    event_fn *fn;
    struct computer *computer;
    uint64_t life;
    void *data;
};

struct world {
    uint64_t seed;
    int verbosity;
    struct counts *counts;
    struct rng rng;
    struct weather weather;
    struct sim_age age;
    bool is_calm;                             /* no message is lost or late */
    bool is_idle;                             /* clients send nothing */
    struct computer computers[COMPUTERS + 1]; /* from index 1 on */
    struct computer *names[SEATS + 1];        /* where each URL leads */
    struct sim_vfs *archive; /* disk with the archive of all machines */

    uint64_t now;
    uint64_t skipped; /* part of `now` that was not simulated */
    uint64_t steps;
    uint64_t next_seq;
    struct event *heap;
    size_t n_events, events_cap;
    char lines[LINES_KEPT][LINE_SIZE];
    uint64_t n_lines;

    /* Used by clients.c and check.c. */
    uint64_t last_key;
    uint64_t last_directory;
    struct cluster *clusters;   /* newest first */
    struct cluster *confirming; /* the cluster of `writes`, or NULL */
    struct write *writes;       /* confirmed ones */
    size_t n_writes, writes_cap;
    unsigned n_heirs;      /* clusters that may still begin from old data */
    uint64_t permitted_at; /* last request of `raftexample init`, or 0 */

    struct truth truth;
    struct drive *backup; /* the last one that a scene has taken, or NULL */
};

#define for_each_computer(c, w)                                                \
    for (struct computer *c = (w)->computers + 1;                              \
         c <= (w)->computers + COMPUTERS; c++)

/* --- events.c --- */

/* Return a number in [from, to]. */
uint32_t draw(struct world *w, uint32_t from, uint32_t to);
bool chance(struct world *w, uint32_t percent);

void trace(struct world *w, const struct computer *c, const char *fmt, ...)
    PRINTF_LIKE(3, 4);

/* Count a fact for the summary. `accident` also writes it to the trace. */
void count(struct world *w, enum fact f);
void accident(struct world *w, const struct computer *c, enum fact f);
const char *fact_text(enum fact f);

void schedule(struct world *w, uint64_t delay, event_fn *fn, struct computer *c,
              void *data);

/* Process the next event. If there is none until the time `end`, advance to it
 * and return false. */
bool step(struct world *w, uint64_t end);
void run_ms(struct world *w, uint64_t ms);
void events_release(struct world *w);

/* --- process.c --- */

/* Initialise *w, in which only the seed and the output are set. Machine N has
 * seat N and an empty disk, and is off. */
void world_init(struct world *w);
void world_release(struct world *w);

/* Return the time since 1970. `computer` is a struct computer. */
uint64_t process_wall_us(void *computer);

/* Open c->dir. Errors are those of seat_dir_open. */
int process_open_dir(struct computer *c, struct errmsg *em);

/* Start the process unless it runs, and restart it whenever it ends. */
void process_start(struct computer *c);

/* End the process in a random way. After process_stop, it stays down. */
void process_crash(struct computer *c);
void process_stop(struct computer *c);

/* End the process, and lose all that it has not synced. It stays down. */
void process_cut_power(struct computer *c);

/* Stop the process as after SIGTERM. It stays down. */
void process_terminate(struct computer *c);

/* Cut the power at the call of the disk that follows `n` further changes. */
void process_plan_crash(struct computer *c, uint64_t n);
void process_cancel_crash(struct computer *c);

/* Return whether the process has ended, but is not closed yet. */
bool process_is_dying(const struct computer *c);

/* Let the process act on new input. */
void process_after_input(struct computer *c);

void process_hello(const struct computer *c, struct hello *out);

/* Return what the process waits for (waiting_cause_word), or "". */
const char *process_waits_for(const struct computer *c);

/* Return the result of /readyz, or of /readyz?ordered. */
bool process_is_ready(const struct computer *c, bool is_ordered);

/* --- network.c --- */

const char *seat_url(unsigned seat);
unsigned seat_of_url(const char *url); /* 0 if it is no seat */

/* Return whether `a` reaches `b`, which may be NULL. */
bool network_reaches(const struct computer *a, const struct computer *b);

/* Likewise, but for a new connection. A firewall may allow only one direction.
 */
bool network_can_dial(const struct computer *a, const struct computer *b);
uint64_t network_delay(struct world *w);
struct raftnode_peers network_seam(struct computer *c);
void network_tick(struct computer *c);

/* --- calls.c --- */

struct seat_seam calls_seam(struct computer *c);

/* Fail the calls of `c` whose deadline is at most `time`. */
void calls_expire(struct computer *c, uint64_t time);

/* --- drives.c --- */

struct drive *drive_new(void);
struct drive *drive_clone(const struct drive *d);
void drive_free(struct drive *d); /* `d` may be NULL */

/* These accidents stop the process first, and do not start it again. */
void drive_wipe(struct computer *c);
void drive_damage(struct computer *c);
void drive_hide(struct computer *c); /* the volume becomes c->spare */
void drive_swap(struct computer *c); /* exchange it with c->spare */

/* Give a bad sector to a file that each start reads, if that file exists. */
bool drive_break_sector(struct computer *c);

/* Damage the newest snapshot, while the process continues. */
void drive_damage_snapshot(struct computer *c);

/* Restart the process. If its log still has `damaged_hash` and a flipped bit,
 * correct that bit first, and return true. */
bool drive_repair(struct computer *c, uint32_t damaged_hash);

/* Read the committed state of member `id`, and return whether that worked. The
 * caller releases *out in both cases. */
bool drive_read(const struct drive *d, uint64_t id, struct offline_state *out);

/* Delete a file, or a directory with its content. */
void drive_delete(struct drive *d, const char *path);

/* Return the number of logs of members in `dir`. */
size_t drive_count_logs(const struct drive *d, const char *dir);

/* Return whether `dir` has the log of member `id`, or else its snapshots. */
bool drive_has(const struct drive *d, const char *dir, uint64_t id,
               bool is_snapshots);

/* Return a hash of the segments of the member's log. */
uint32_t drive_hash_log(const struct drive *d);

/* --- age.c --- */

/* Make the empty machines 1 to `n`, which are off, voters of an old cluster. */
void age_write_drives(struct world *w, unsigned n);

/* Advance all clocks by the uptime. The cluster must have settled. */
void age_skip_uptime(struct world *w);

/* --- clients.c --- */

void clients_begin(struct world *w);

/* --- check.c --- */

[[noreturn]] void fail(struct world *w, const char *rule, const char *fmt, ...)
    PRINTF_LIKE(3, 4);

/* A process has started, or a volume has changed. */
void check_note_drives(struct world *w);

/* The node has opened its log, which is new if `is_new` is set. */
void check_opened(struct computer *c, bool is_new);

/* Check the node after a turn, and the files after any input. */
void check_node(struct computer *c);
void check_files(struct computer *c);

/* The node has confirmed a write. */
void check_confirmed(struct computer *c, struct write write);

/* Return whether the store of the node has all confirmed writes. Fails if it
 * lacks one although it has reached its revision. */
bool check_has_all(struct computer *c);

bool check_is_member(const struct cluster *cl, uint64_t id);

/* Excuse the loss of the confirmed writes that no drive of the machines in
 * `survivors` has. */
void check_excuse(struct world *w, unsigned survivors);
void check_release(struct world *w);

#endif /* TESTS_SIM_SEATS_WORLD_H */
