/* The interface between RPC services and the protocols that transport their
 * calls.
 *
 * A service is a table of methods, whose requests and responses are protobuf
 * messages. A call can arrive over gRPC (grpc.c), as JSON over HTTP
 * (gateway.h), or over a WebSocket (websocket.h). We call these protocols
 * carriers. The services, in src/modules/etcdapi, work the same with all of
 * them.
 *
 * For the service, a call begins with its first message. It ends when the
 * service calls rpc_end, or with on_cancel if the client has gone away. In
 * between, the service keeps its state in rpc_call.data. */

#ifndef SRC_RPC_RPC_H
#define SRC_RPC_RPC_H

#include <protobuf-c/protobuf-c.h>

#include "src/base/memory_account.h"
#include "src/net/access_gate.h"

struct rope;
struct rpc_call;

/* A request of up to this many bytes is cheap to decode, whatever it holds. */
#define RPC_SMALL_MAX ((size_t)8192)

/* Status codes of gRPC. */
enum rpc_status {
    RPC_OK = 0,
    RPC_CANCELLED = 1,
    RPC_UNKNOWN = 2,
    RPC_INVALID_ARGUMENT = 3,
    RPC_DEADLINE_EXCEEDED = 4,
    RPC_NOT_FOUND = 5,
    RPC_PERMISSION_DENIED = 7,
    RPC_RESOURCE_EXHAUSTED = 8,
    RPC_FAILED_PRECONDITION = 9,
    RPC_OUT_OF_RANGE = 11,
    RPC_UNIMPLEMENTED = 12,
    RPC_INTERNAL = 13,
    RPC_UNAVAILABLE = 14,
    RPC_DATA_LOSS = 15,
    RPC_UNAUTHENTICATED = 16,
};

/* Describes one method of a service. Any callback except on_cancel may call
 * rpc_end. */
struct rpc_method {
    const char *name;
    const char *path; /* URL path after /v3/ for JSON calls, or NULL */
    const ProtobufCMessageDescriptor *request; /* may be NULL in tests */
    const ProtobufCMessageDescriptor *answer;
    /* Handle an encoded request. `message` is only valid until this returns. It
     * is called once per call, unless `takes_many` is set. */
    void (*on_message)(struct rpc_call *call, struct bytes message);
    /* Handle a request that we have already decoded with rpc_unpack. Only used
     * if on_message is NULL. */
    void (*on_request)(struct rpc_call *call, const void *request);
    /* Called when a client that streams requests has sent its last one. May be
     * NULL. */
    void (*on_half_close)(struct rpc_call *call);
    /* Called when the client has gone away or the deadline has passed. It must
     * free call->data. May be NULL if the method never sets call->data. */
    void (*on_cancel)(struct rpc_call *call);
    /* Called when there is room for output again, after rpc_has_room has
     * returned false. */
    void (*on_room)(struct rpc_call *call);
    bool takes_many; /* the client may send several requests */
    bool sends_many; /* the service may send several responses */
    bool is_read;    /* the method only reads */
    bool is_long;    /* the call may wait a very long time */
    /* If set, the gateway only routes our command-line tools, such as
     * `raftexample backup`, to this method. Other clients get the next method
     * that has the same `path`. */
    bool is_for_commands;
    const void *data; /* for use by the service */
};

struct rpc_service {
    const char *name;                 /* full name, including the package */
    const struct rpc_method *methods; /* ends with a NULL name */
};

/* Total size of all messages that we have received and sent, in bytes. */
struct rpc_traffic {
    uint64_t received;
    uint64_t sent;
};

/* The services that a listener offers. `table` ends with an entry whose name is
 * NULL. We copy `ctx` into each call. */
struct rpc_services {
    const struct rpc_service *table;
    void *ctx;
    /* Set this for a port that offers no services. It returns the error text
     * for all calls, which points to the client port. NULL for normal ports. */
    const char *(*elsewhere)(void *ctx);
    /* Set if the services are not open yet. `elsewhere` then returns the
     * reason. */
    bool is_waiting;
    /* Called when a call begins, to fill in call->client. May be NULL.
     *
     * `authorization` is the client's Authorization header or token, and its
     * data is NULL if there is none. `peer` is the client's address.
     * `certified` describes its certificate, or is NULL.
     *
     * If a password has to be checked, set call->is_logging_in, and call
     * rpc_end_login when the check is done. */
    void (*identify)(struct rpc_call *call, struct bytes authorization,
                     const char *peer, const struct certified *certified);
    /* Cancel a password check that `identify` has started. */
    void (*cancel_login)(struct rpc_call *call);
    /* Called before on_message, to decide whether the request may go ahead. If
     * it returns false, it must either end the call, or pass the request to
     * rpc_deliver later. May be NULL. */
    bool (*permit)(struct rpc_call *call, struct bytes message);
    /* Called before we decode a request of more than RPC_SMALL_MAX bytes, and
     * if possible before we read it. If it returns false, it must have ended
     * the call. May be NULL. */
    bool (*permit_large)(struct rpc_call *call);
    /* Called after on_cancel if a call's deadline has passed. It must end the
     * call. If this is NULL, we end it with DEADLINE_EXCEEDED. */
    void (*on_deadline)(struct rpc_call *call);
    /* Called when a call begins and when it ends. May be NULL. */
    void (*on_begin)(void *observer, const struct rpc_call *call);
    void (*on_end)(void *observer, const struct rpc_call *call,
                   enum rpc_status status);
    /* Called before we send a response, if call->asked_ns is set. */
    void (*on_answer)(void *observer, struct rpc_call *call);
    void *observer;
    struct rpc_traffic *traffic; /* counts message bytes; may be NULL */
    size_t message_max;          /* maximum size of a request in bytes */
};

/* The operations that a carrier implements. A carrier is the protocol that
 * transports a call, such as gRPC or JSON over HTTP. */
struct rpc_carrier {
    void (*begin_message)(struct rpc_call *call, size_t len);
    /* Tell the carrier that the message that we have just begun will be
     * `json_len` bytes long in JSON. NULL if the carrier does not send JSON. */
    void (*announce_json)(struct rpc_call *call, size_t json_len);
    void (*write)(struct rpc_call *call, struct bytes data);
    bool (*has_room)(struct rpc_call *call);
    void (*end)(struct rpc_call *call, enum rpc_status status,
                const char *text);
    /* End the call in a way that makes the client retry it. If `moves` is true,
     * it should retry at another node. Does nothing and returns false if the
     * response has already begun. NULL if the protocol cannot do this. */
    bool (*refuse)(struct rpc_call *call, bool moves);
    /* Process the input that was held back while rpc_holds_input returned
     * true. */
    void (*resume)(struct rpc_call *call);
};

struct rpc_call {
    const struct rpc_services *services; /* may be NULL in tests */
    const char *service;                 /* name of the service */
    const struct rpc_method *method;
    const struct rpc_carrier *carrier;
    /* Memory for the call is charged to this connection. May be NULL;
     * borrowed. */
    struct payer *payer;
    uint64_t began_ns; /* start time, from uv_hrtime */
    void *ctx;         /* copied from services->ctx */
    void *data;        /* the method's state; initially NULL */
    /* While services->permit holds a request back, it keeps its state in
     * `data`. We then call this instead of method->on_cancel. */
    void (*on_cancel)(struct rpc_call *call);
    /* Clients compare the text of an error with etcd's. So if a service can say
     * more, it sets this just before rpc_end, and we send it beside that text.
     * Borrowed, or NULL. */
    const char *reason;
    /* If this is set, the gateway calls it for further header lines of a short
     * successful response. The service may have freed `data` by then. */
    void (*put_http_fields)(struct rpc_call *call, struct buf *out);
    bool needs_leader; /* the client wants an error if there is no leader */
    struct access_client client;
    struct access_login login;
    bool is_logging_in;  /* the client's password is being checked */
    bool has_held_input; /* the carrier is waiting for that check to end */
    /* These fields are for logging slow calls. A request is freed long before
     * its write completes, so we keep the start of its key here. */
    uint64_t asked_ns; /* if nonzero, the next response triggers on_answer */
    uint64_t sent;     /* total size of the responses */
    uint32_t received;
    uint32_t key_len;
    uint8_t key[96];
};

/* Carriers call this to start a call, after setting call->services. The
 * arguments are passed on to rpc_services.identify. */
static inline void rpc_begin(struct rpc_call *call, struct bytes authorization,
                             const char *peer,
                             const struct certified *certified)
{
    const struct rpc_services *s = call->services;

    call->ctx = s->ctx;
    if (s->identify != nullptr) {
        s->identify(call, authorization, peer, certified);
    }
}

/* Return whether the carrier must hold back its input because we are still
 * checking the client's password. If so, we call the carrier's `resume`
 * later. */
static inline bool rpc_holds_input(struct rpc_call *call)
{
    call->has_held_input = call->is_logging_in;
    return call->has_held_input;
}

/* Resume a call after its password check. Unless you call this from inside
 * `identify`, it may end and free the call. */
static inline void rpc_end_login(struct rpc_call *call)
{
    call->is_logging_in = false;
    if (call->has_held_input) {
        call->carrier->resume(call);
    }
}

/* Cancel the password check, if one is running. Carriers must call this before
 * they free a call. */
static inline void rpc_release(struct rpc_call *call)
{
    if (call->is_logging_in) {
        call->services->cancel_login(call);
    }
}

/* Begin a response message of `len` bytes. Then send it with rpc_write, in one
 * or more pieces. See json_write_fields for where a piece may end.
 *
 * If the method streams responses and the message has several pieces, use
 * rpc_begin_measured instead. */
static inline void rpc_begin_message(struct rpc_call *call, size_t len)
{
    const struct rpc_services *s = call->services;

    if (s != nullptr && s->traffic != nullptr) {
        s->traffic->sent += len;
    }
    call->sent += len;
    if (s != nullptr && call->asked_ns != 0) {
        s->on_answer(s->observer, call);
    }
    call->carrier->begin_message(call, len);
}

/* Return whether the call streams JSON, so that the carrier needs to know each
 * message's JSON length in advance.
 *
 * Clients parse each HTTP chunk or WebSocket frame separately, so a message
 * must fill exactly one. Chunks and frames start with their length. If the
 * carrier did not know it, it would have to buffer the whole message. */
static inline bool rpc_needs_json_len(const struct rpc_call *call)
{
    return call->carrier->announce_json != nullptr && call->method->sends_many;
}

/* Like rpc_begin_message, but also pass on the message's length in JSON. The
 * message must not be empty. If rpc_needs_json_len returns true, compute
 * `json_len` with a json_writer. Otherwise it is ignored. */
static inline void rpc_begin_measured(struct rpc_call *call, size_t len,
                                      size_t json_len)
{
    rpc_begin_message(call, len);
    if (rpc_needs_json_len(call)) {
        call->carrier->announce_json(call, json_len);
    }
}

/* Begin a message whose contents are in `r`. Then send it with
 * rpc_write_rope. */
void rpc_begin_rope(struct rpc_call *call, const struct rope *r);

static inline void rpc_write(struct rpc_call *call, struct bytes data)
{
    call->carrier->write(call, data);
}

/* Send a whole message. */
static inline void rpc_send(struct rpc_call *call, struct bytes message)
{
    rpc_begin_message(call, message.len);
    rpc_write(call, message);
}

/* How much output we queue for one call. Beyond this, the service has to
 * wait. */
#define RPC_QUEUE_MAX ((size_t)65536)

/* Return how many bytes of output a service should produce at a time. It is
 * also the limit for the call's output queue. */
static inline size_t rpc_piece(const struct rpc_call *call)
{
    return payer_piece(call->payer, RPC_QUEUE_MAX);
}

/* Return whether the service may send more now. If not, we call its on_room
 * later. Check this before each piece of a long response, and before sending a
 * large value. */
static inline bool rpc_has_room(struct rpc_call *call)
{
    return call->carrier->has_room(call);
}

/* Write as much of `r` as there is room for. Returns true if we wrote all of
 * it. Otherwise we call on_room later. */
bool rpc_write_rope(struct rpc_call *call, struct rope *r);

/* Notify services->on_begin. A carrier calls this once it knows the call's
 * method. */
static inline void rpc_report_begin(const struct rpc_call *call)
{
    const struct rpc_services *s = call->services;

    if (s->on_begin != nullptr) {
        s->on_begin(s->observer, call);
    }
}

/* Tell the service to drop the call, because the client has gone away or its
 * deadline has passed. */
static inline void rpc_cancel(struct rpc_call *call)
{
    if (call->data != nullptr) {
        (call->on_cancel != nullptr ? call->on_cancel
                                    : call->method->on_cancel)(call);
        call->data = nullptr;
    }
}

/* Notify services->on_end. rpc_end already does this, so you only need it if
 * the client ended the call. */
static inline void rpc_report_end(const struct rpc_call *call,
                                  enum rpc_status status)
{
    const struct rpc_services *s = call->services;

    if (s != nullptr && s->on_end != nullptr && call->method != nullptr) {
        s->on_end(s->observer, call, status);
    }
}

/* End the call. `text` is the error message, and is ignored for RPC_OK. */
static inline void rpc_end(struct rpc_call *call, enum rpc_status status,
                           const char *text)
{
    rpc_report_end(call, status);
    call->carrier->end(call, status, text);
}

/* Check whether the connection can afford the memory for a new call. If not,
 * end the call and return false. Only carriers call this. */
static inline bool rpc_admit(struct rpc_call *call)
{
    const struct rpc_method *m = call->method;
    bool lasts = m->takes_many || m->is_long;

    if (payer_admits(call->payer, lasts ? PAYER_LASTING : PAYER_PASSING, 0)) {
        return true;
    }
    rpc_end(call, RPC_RESOURCE_EXHAUSTED, ACCOUNT_REFUSAL);
    return false;
}

/* End a call and ask the client to retry it, at another node if `moves` is
 * true. Only use this if the call has definitely changed nothing. If the
 * protocol cannot ask for a retry, we send UNAVAILABLE with `text`. */
static inline void rpc_refuse(struct rpc_call *call, bool moves,
                              const char *text)
{
    rpc_report_end(call, RPC_UNAVAILABLE);
    if (call->carrier->refuse == nullptr ||
        !call->carrier->refuse(call, moves)) {
        call->carrier->end(call, RPC_UNAVAILABLE, text);
    }
}

/* Check the string fields in an encoded message. Protobuf requires them to be
 * valid UTF-8. We also forbid 0 bytes, because services treat the fields as C
 * strings.
 *
 * We skip nested messages, because no request has strings there. If `d` is
 * NULL, we accept anything. */
bool rpc_has_valid_strings(const ProtobufCMessageDescriptor *d,
                           struct bytes message);

/* Return the first key in a request, or the name of the lock or election that
 * it refers to. The result points into `message`, and is empty if there is
 * none. */
struct bytes rpc_first_key(const ProtobufCMessageDescriptor *d,
                           struct bytes message);

/* Decode a request for the call's method. Returns NULL if it is malformed, or
 * if decoding it would take far more memory than it has bytes. Free the result
 * with protobuf_c_message_free_unpacked. */
void *rpc_unpack(const struct rpc_call *call, struct bytes message);

/* Carriers call this as soon as they know that a request has `len` bytes.
 * Returns false if that has ended the call. */
static inline bool rpc_admit_size(struct rpc_call *call, size_t len)
{
    const struct rpc_services *s = call->services;

    return len <= RPC_SMALL_MAX || s->permit_large == nullptr ||
           s->permit_large(call);
}

/* Pass a request to its method. services->permit must already have allowed
 * it. */
static inline void rpc_deliver(struct rpc_call *call, struct bytes message)
{
    const struct rpc_method *method = call->method;
    ProtobufCMessage *m;

    if (method->on_message != nullptr) {
        method->on_message(call, message);
        return;
    }
    m = rpc_unpack(call, message);
    if (m == nullptr) {
        rpc_end(call, RPC_INTERNAL, "grpc: the request cannot be decoded");
        return;
    }
    method->on_request(call, m);
    protobuf_c_message_free_unpacked(m, nullptr);
}

/* Carriers call this for each incoming request. We validate it, check
 * permissions, and deliver it to its method. */
static inline void rpc_receive(struct rpc_call *call, struct bytes message)
{
    const struct rpc_services *s = call->services;

    if (s->traffic != nullptr) {
        s->traffic->received += message.len;
    }
    if (!rpc_has_valid_strings(call->method->request, message)) {
        rpc_end(call, RPC_INTERNAL,
                "grpc: a string of the request is not valid UTF-8, or has a 0 "
                "byte");
        return;
    }
    if (s->permit == nullptr || s->permit(call, message)) {
        rpc_deliver(call, message);
    }
}

/* Send a single response, and end the call. */
static inline void rpc_reply(struct rpc_call *call, struct bytes message)
{
    rpc_send(call, message);
    rpc_end(call, RPC_OK, nullptr);
}

#endif /* SRC_RPC_RPC_H */
