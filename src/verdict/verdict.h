/* The verdict is what we tell people about their cluster: whether all is well,
 * how each member is doing, and what to do now. `raftexample status` and the
 * web pages only display it, so they cannot disagree.
 *
 * It is a pure function of a survey (src/verdict/survey.h), which has what one
 * node knows. The node computes it for its web pages (verdict_json.h). The
 * command computes its own, because it insists on fresher answers, and must
 * also work with a node of an earlier release.
 *
 * All texts are safe to print on a terminal. */

#ifndef SRC_VERDICT_VERDICT_H
#define SRC_VERDICT_VERDICT_H

#include "src/verdict/survey.h"

enum verdict_severity {
    VERDICT_GOOD,
    VERDICT_WARN,    /* something is amiss, or is being mended */
    VERDICT_BAD,     /* writes fail, or something is lost */
    VERDICT_UNKNOWN, /* answers are outstanding */
};

/* Return the word for a severity, such as "warn". */
const char *verdict_severity_name(enum verdict_severity severity);

/* What we add to a struct survey_member. */
struct verdict_member {
    enum verdict_severity severity;
    struct buf text; /* such as "up, safe to restart" */
    struct survey_progress progress;
    bool has_lag;
    uint64_t lag; /* how many committed entries it is behind the leader */
};

/* A step that the operator can take in the present state of the cluster. */
struct verdict_advice {
    struct buf text;    /* whole sentences */
    struct buf command; /* for a shell; may be empty */
};

struct verdict_warning {
    const char *code; /* of src/base/warning.h, or "" */
    struct buf text;  /* names the members that it comes from */
    /* Empty if there is none, or if it cannot be followed now. */
    struct buf remedy;
    bool is_own; /* the asked member reports it itself */
};

struct verdict_store {
    enum verdict_severity severity;
    uint64_t bytes;
    uint64_t limit; /* 0 if there is none */
    struct buf text;
};

/* How the data is protected against losing all machines. */
struct verdict_protection {
    bool has_archive;
    bool is_failing;   /* some member has a problem with its archive */
    bool is_overdue;   /* some member warns that a backup is overdue */
    bool is_encrypted; /* the archives of all members are */
    /* These are Unix times, or 0 for never. */
    int64_t archived_until;
    int64_t last_backup;
    struct buf archive; /* such as "no archive" */
    struct buf backup;  /* such as "no backup" */
    struct buf text;    /* both together, with a full stop */
};

struct verdict {
    enum verdict_severity severity;
    /* Why `status` exits with 1. NULL exactly if the severity is good. */
    const char *fault;
    struct buf headline; /* has no full stop */
    struct buf detail;   /* whole sentences; may be empty */
    /* The progress of the node that the headline is about. */
    struct survey_progress progress;
    struct verdict_member *members; /* in the order of the survey; owned */
    size_t n_members;
    struct verdict_advice *advice; /* owned */
    size_t n_advice;
    struct verdict_warning *warnings; /* owned */
    size_t n_warnings;
    /* These two are empty if the survey has no members. */
    struct verdict_store store;
    struct verdict_protection protection;
};

/* Judge `s`, which has no members if the asked node waits or is starting.
 * Commands that we suggest name the asked member by `url`. If that is NULL,
 * they use the client URL in its status. The caller releases *v. */
void verdict_judge(const struct survey *s, const char *url, struct verdict *v);

void verdict_release(struct verdict *v);

#endif /* SRC_VERDICT_VERDICT_H */
