/* Parses a member's /status page (docs/status-fields.md). If a field is
 * missing, we leave it 0 or empty. All strings are escaped, so that they are
 * safe to print on a terminal. */

#ifndef SRC_DIAGNOSIS_NODE_STATUS_H
#define SRC_DIAGNOSIS_NODE_STATUS_H

#include "src/base/err.h"
#include "src/base/json_field.h"
#include "src/base/warning.h"
#include "src/net/addr.h"

/* A label is how we refer to a member in output. It is normally the id. With
 * --members, ids can change, so we use the name instead. */
#define LABEL_SIZE 256

/* Room for a message in a status. The member builds it in a struct errmsg, and
 * our escaping can make it four times as long. */
#define STATUS_TEXT_SIZE (4 * sizeof(struct errmsg))

/* What the reporting node knows about one member of its cluster. */
struct listed_member {
    uint64_t id;
    char label[LABEL_SIZE];
    bool is_named;          /* the label is a name, not an id */
    char url[ADDR_URL_MAX]; /* peer URL */
    char role[16];          /* "voter", "learner" or "leaving" */
    bool is_copy;
    bool is_guest; /* gets a vote once the leader's --members lists it */
    /* It has not responded for 60 election timeouts. Only a leader reports
     * this. */
    bool is_long_silent;
    bool is_too_small; /* a copy that has too little memory for the data */
    bool is_awaited;   /* founding member that has never connected */
    bool is_safe;      /* writes continue while it restarts */
    /* Writes would stop if it restarted. If the node cannot tell, both is_safe
     * and is_unsafe are false. */
    bool is_unsafe;
    /* It is connected to the node. If the node reports nothing about this
     * member, both is_connected and is_cut_off are false. */
    bool is_connected;
    bool is_cut_off; /* the node reports no connection to it */
    bool is_behind;  /* still catching up, or waiting for its vote */
    /* The last log index on its disk. Only a leader reports this. */
    uint64_t match;
};

struct node_status {
    uint64_t id;
    char label[LABEL_SIZE];
    char name[LABEL_SIZE];
    char version[32];
    char cluster[64]; /* id of the cluster; "" if it has none yet */
    uint64_t level;
    uint64_t term;
    uint64_t leader; /* 0 if none is known */
    uint64_t commit;
    uint64_t vacant; /* entries in --members that have no member now */
    bool has_seat;   /* the node runs with --members */
    bool is_healthy;
    bool is_full;
    char reason[STATUS_TEXT_SIZE]; /* why the node is not healthy */
    char warning[STATUS_TEXT_SIZE];
    struct listed_member *members; /* owned */
    size_t n_members;
    struct buf json;          /* the raw page; not escaped for a terminal */
    struct json_index fields; /* of `json` */
};

/* Return a field of the raw page, like json_field. */
struct bytes node_status_field(const struct node_status *st, const char *name);

/* Parse the JSON from /status. Returns false if it is not a status. Release
 * *out in either case. */
bool node_status_read(struct bytes json, struct node_status *out);

/* Parse the JSON from /members into out->members. The other fields stay empty.
 * The caller must release *out. */
void node_status_read_members(struct bytes json, struct node_status *out);

/* Return whether `st`, which may be NULL, has a warning of this kind. */
bool node_status_warns(const struct node_status *st, enum warning_code code);

/* Return the member with this id, or NULL. */
const struct listed_member *node_status_find(const struct node_status *st,
                                             uint64_t id);

void node_status_release(struct node_status *st);

#endif /* SRC_DIAGNOSIS_NODE_STATUS_H */
