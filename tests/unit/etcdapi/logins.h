/* Calls of etcd's API that add users and log them in, and a cluster that
 * demands this. */

#ifndef TESTS_UNIT_ETCDAPI_LOGINS_H
#define TESTS_UNIT_ETCDAPI_LOGINS_H

#include "src/base/text.h"
#include "tests/lib/etcd_rig.h"

#define DENIED    "etcdserver: permission denied"
#define NO_USER   "etcdserver: user name is empty"
#define BAD_TOKEN "etcdserver: invalid auth token"
#define NO_UTF8                                                                \
    "grpc: a string of the request is not valid UTF-8, or has a 0 byte"
#define FAILED "etcdserver: authentication failed, invalid user ID or password"

static inline char *str(const char *s)
{
    return (char *)(uintptr_t)s;
}

static inline void add_user(struct etcd_rig *rig, const char *name,
                            const char *pw)
{
    Etcd__AuthUserAddRequest m = ETCD__AUTH_USER_ADD_REQUEST__INIT;

    m.name = str(name);
    m.password = str(pw);
    (void)rig_answer(rig_call(rig, 1, "Auth", "UserAdd", &m.base));
}

static inline void grant(struct etcd_rig *rig, const char *user,
                         const char *role)
{
    Etcd__AuthUserGrantRoleRequest m = ETCD__AUTH_USER_GRANT_ROLE_REQUEST__INIT;

    m.user = str(user);
    m.role = str(role);
    (void)rig_answer(rig_call(rig, 1, "Auth", "UserGrantRole", &m.base));
}

static inline void add_role(struct etcd_rig *rig, const char *name,
                            const char *key, const char *end,
                            Etcd__Permission__Type type)
{
    Etcd__AuthNameRequest add = ETCD__AUTH_NAME_REQUEST__INIT;
    Etcd__AuthRoleGrantPermissionRequest m =
        ETCD__AUTH_ROLE_GRANT_PERMISSION_REQUEST__INIT;
    Etcd__Permission p = ETCD__PERMISSION__INIT;

    add.name = m.name = str(name);
    p.permtype = type;
    p.key = rig_bytes(key);
    p.range_end = rig_bytes(end);
    m.perm = &p;
    (void)rig_answer(rig_call(rig, 1, "Auth", "RoleAdd", &add.base));
    (void)rig_answer(rig_call(rig, 1, "Auth", "RoleGrantPermission", &m.base));
}

static inline struct rig_call *simple(struct etcd_rig *rig, uint64_t at,
                                      const char *method)
{
    Etcd__AuthRequest m = ETCD__AUTH_REQUEST__INIT;

    return rig_call(rig, at, "Auth", method, &m.base);
}

static inline struct rig_call *authenticate(struct etcd_rig *rig, uint64_t at,
                                            const char *name, const char *pw)
{
    Etcd__AuthenticateRequest m = ETCD__AUTHENTICATE_REQUEST__INIT;

    m.name = str(name);
    m.password = str(pw);
    return rig_call(rig, at, "Auth", "Authenticate", &m.base);
}

/* Log in, and send the token with the following calls. It is valid until
 * rig_forget_calls. */
static inline void log_in(struct etcd_rig *rig, uint64_t at, const char *name,
                          const char *pw)
{
    rig->token = NULL;
    const Etcd__AuthenticateResponse *r =
        rig_answer(authenticate(rig, at, name, pw));
    rig->token = r->token;
}

static inline struct rig_call *put(struct etcd_rig *rig, uint64_t at,
                                   const char *key, int64_t lease)
{
    Etcd__PutRequest m = ETCD__PUT_REQUEST__INIT;

    m.key = rig_bytes(key);
    m.value = rig_bytes("v");
    m.lease = lease;
    return rig_call(rig, at, "KV", "Put", &m.base);
}

static inline struct rig_call *get(struct etcd_rig *rig, uint64_t at,
                                   const char *key, const char *end)
{
    Etcd__RangeRequest m = ETCD__RANGE_REQUEST__INIT;

    m.key = rig_bytes(key);
    m.range_end = rig_bytes(end);
    return rig_call(rig, at, "KV", "Range", &m.base);
}

/* Create root, and ann, who may read and write /app/. Then enable users. */
static inline void turn_on(struct etcd_rig *rig)
{
    add_user(rig, "root", "secret");
    add_user(rig, "ann", "word");
    grant(rig, "root", "root");
    add_role(rig, "app", "/app/", "/app0", ETCD__PERMISSION__TYPE__READWRITE);
    grant(rig, "ann", "app");
    (void)rig_answer(simple(rig, 1, "AuthEnable"));
    rig_run(rig, 2); /* until all members have applied it */
}

static inline struct etcd_rig *begin(void)
{
    struct etcd_rig *rig = RIG(.n = 3);

    turn_on(rig);
    return rig;
}

#endif /* TESTS_UNIT_ETCDAPI_LOGINS_H */
