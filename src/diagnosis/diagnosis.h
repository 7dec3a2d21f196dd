/* The verdict is what we tell people about their cluster: whether all is well,
 * how each member is doing, and what to do now. `raftexample status` and the
 * web pages only display it, so they cannot disagree.
 *
 * It is a pure function of a survey (src/diagnosis/status_survey.h), which has
 * what one node knows. The node computes it for its web pages
 * (diagnosis_json.h). The command computes its own, because it insists on
 * fresher answers, and must also work with a node of an earlier release.
 *
 * All texts are safe to print on a terminal. */

#ifndef SRC_DIAGNOSIS_DIAGNOSIS_H
#define SRC_DIAGNOSIS_DIAGNOSIS_H

#include "src/diagnosis/status_survey.h"

enum diagnosis_severity {
    DIAGNOSIS_GOOD,
    DIAGNOSIS_WARN,    /* something is amiss, or is being mended */
    DIAGNOSIS_BAD,     /* writes fail, or something is lost */
    DIAGNOSIS_UNKNOWN, /* answers are outstanding */
};

/* Return the word for a severity, such as "warn". */
const char *diagnosis_severity_name(enum diagnosis_severity severity);

/* What we add to a struct survey_member. */
struct diagnosis_member {
    enum diagnosis_severity severity;
    struct buf text; /* such as "up, safe to restart" */
    struct survey_progress progress;
    bool has_lag;
    uint64_t lag; /* how many committed entries it is behind the leader */
};

/* A step that the operator can take in the present state of the cluster. */
struct diagnosis_advice {
    struct buf text;    /* whole sentences */
    struct buf command; /* for a shell; may be empty */
};

struct diagnosis_warning {
    const char *code; /* of src/base/warning.h, or "" */
    struct buf text;  /* names the members that it comes from */
    /* Empty if there is none, or if it cannot be followed now. */
    struct buf remedy;
    bool is_own; /* the asked member reports it itself */
};

struct diagnosis_store {
    enum diagnosis_severity severity;
    uint64_t bytes;
    uint64_t limit; /* 0 if there is none */
    struct buf text;
};

/* How the data is protected against losing all machines. */
struct diagnosis_protection {
    enum diagnosis_severity severity;
    bool has_archive;
    bool is_failing;   /* some member has a problem with its archive */
    bool is_encrypted; /* the archives of all members are */
    /* These are Unix times, or 0 for never. */
    int64_t archived_until;
    int64_t last_backup;
    struct buf archive; /* such as "no archive" */
    struct buf backup;  /* such as "no backup" */
    struct buf text;    /* both together, with a full stop */
    /* Whole sentences that say how to get some protection, or "". */
    const char *advice;
};

struct diagnosis {
    enum diagnosis_severity severity;
    /* Why `status` exits with 1. NULL if the severity is good, and also if only
     * the archive has a problem. */
    const char *fault;
    struct buf headline; /* has no full stop */
    struct buf detail;   /* whole sentences; may be empty */
    /* The progress of the node that the headline is about. */
    struct survey_progress progress;
    struct diagnosis_member *members; /* in the order of the survey; owned */
    size_t n_members;
    struct diagnosis_advice *advice; /* owned */
    size_t n_advice;
    struct diagnosis_warning *warnings; /* owned */
    size_t n_warnings;
    /* These two are empty if the survey has no members. */
    struct diagnosis_store store;
    struct diagnosis_protection protection;
};

/* Judge `s`, which has no members if the asked node waits or is starting.
 * Commands that we suggest name the asked member by `url`. If that is NULL,
 * they use the client URL in its status. The caller releases *v. */
void diagnosis_judge(const struct survey *s, const char *url,
                     struct diagnosis *v);

void diagnosis_release(struct diagnosis *v);

#endif /* SRC_DIAGNOSIS_DIAGNOSIS_H */
