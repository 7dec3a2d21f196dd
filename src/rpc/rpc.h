/* Remote procedure calls: the interface between services and the protocols that
 * carry their calls.
 *
 * A service is a table of methods. Requests and responses are protobuf
 * messages. gRPC over HTTP/2 (grpc.c) and JSON over HTTP/1.1 (gateway.h) carry
 * the calls. The services, in src/modules/etcdapi, do not depend on the
 * protocol.
 *
 * A call begins with its first message and ends with rpc_end, or with on_cancel
 * if the client is gone. In between, a service keeps its state in `data`. */

#ifndef SRC_RPC_RPC_H
#define SRC_RPC_RPC_H

#include <protobuf-c/protobuf-c.h>

#include "src/base/account.h"
#include "src/net/gate.h"

struct rope;
struct rpc_call;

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

/* A method of a service. All callbacks except on_cancel may call rpc_end. */
struct rpc_method {
    const char *name;
    const char *path; /* path in the gateway, after /v3/; or NULL */
    const ProtobufCMessageDescriptor *request; /* may be NULL in tests */
    const ProtobufCMessageDescriptor *answer;
    /* Process a request, which is borrowed until this function returns. Only
     * methods with `takes_many` get several. */
    void (*on_message)(struct rpc_call *call, struct bytes message);
    /* Process a request that rpc_unpack has decoded. Used if on_message is
     * NULL. */
    void (*on_request)(struct rpc_call *call, const void *request);
    /* Called when the client has sent its last request, if `takes_many` is set.
     * May be NULL. */
    void (*on_half_close)(struct rpc_call *call);
    /* Called when the client is gone, or the deadline has passed. Must free
     * `data`. NULL if the method has no `data`. */
    void (*on_cancel)(struct rpc_call *call);
    /* Called when there is space for output again, after rpc_has_room has
     * returned false. */
    void (*on_room)(struct rpc_call *call);
    bool takes_many; /* the client may send several requests */
    bool sends_many; /* the service may send several responses */
    bool is_read;    /* the method only reads */
    bool is_long;    /* the response may take very long */
    /* The gateway offers this method only to commands such as "raftexample
     * backup". Other clients get the next method with the same `path`. */
    bool is_for_commands;
    const void *data; /* for use by the service */
};

struct rpc_service {
    const char *name;                 /* name with its package */
    const struct rpc_method *methods; /* ends with an entry without a name */
};

/* Number of bytes in the messages of all calls. */
struct rpc_traffic {
    uint64_t received;
    uint64_t sent;
};

/* The services of a listener. The table ends with an entry without a name.
 * `ctx` is copied to each call. */
struct rpc_services {
    const struct rpc_service *table;
    void *ctx;
    /* Return the error text for requests to a port that has no services. The
     * text has the URL of the port for clients. This callback is NULL for ports
     * with services. */
    const char *(*elsewhere)(void *ctx);
    bool is_waiting; /* `elsewhere` returns why the services are not open yet */
    /* Set call->client when a call begins. `authorization` is the client's
     * Authorization header or token (data is NULL if there is none), `peer` its
     * address, and `certified` the name in its certificate, or NULL. To check a
     * password, set call->is_logging_in, and call rpc_end_login when that is
     * done. May be NULL. */
    void (*identify)(struct rpc_call *call, struct bytes authorization,
                     const char *peer, const char *certified);
    /* Cancel the password check that `identify` has begun. */
    void (*cancel_login)(struct rpc_call *call);
    /* Return whether the client may make this request. If not, end the call, or
     * pass the request to rpc_deliver later. Called before on_message. May be
     * NULL. */
    bool (*permit)(struct rpc_call *call, struct bytes message);
    /* End a call whose deadline has passed. Called after on_cancel. If this is
     * NULL, the status is DEADLINE_EXCEEDED. */
    void (*on_deadline)(struct rpc_call *call);
    /* Called when a call has begun, or ended. May be NULL. */
    void (*on_begin)(void *observer, const struct rpc_call *call);
    void (*on_end)(void *observer, const struct rpc_call *call,
                   enum rpc_status status);
    /* Called before a response if call->asked_ns is set. */
    void (*on_answer)(void *observer, struct rpc_call *call);
    void *observer;
    struct rpc_traffic *traffic; /* counts message bytes; may be NULL */
    size_t message_max;          /* maximum size of a request in bytes */
};

/* Functions of a carrier, which is the protocol that transports a call: gRPC or
 * JSON. */
struct rpc_carrier {
    void (*begin_message)(struct rpc_call *call, size_t len);
    /* Announce that the message that has just begun is `json_len` bytes long in
     * JSON. NULL if the protocol does not send JSON. */
    void (*announce_json)(struct rpc_call *call, size_t json_len);
    void (*write)(struct rpc_call *call, struct bytes data);
    bool (*has_room)(struct rpc_call *call);
    void (*end)(struct rpc_call *call, enum rpc_status status,
                const char *text);
    /* End the call so that the client repeats it, at another node if `moves` is
     * set. Returns false, and does nothing, if a response has begun. NULL if
     * the protocol has no such end. */
    bool (*refuse)(struct rpc_call *call, bool moves);
    /* Process the input that was held because of rpc_holds_input. */
    void (*resume)(struct rpc_call *call);
};

struct rpc_call {
    const struct rpc_services *services; /* may be NULL in tests */
    const char *service;                 /* name of the service */
    const struct rpc_method *method;
    const struct rpc_carrier *carrier;
    struct payer *payer; /* payer of the connection; borrowed; may be NULL */
    uint64_t began_ns;   /* time of uv_hrtime */
    void *ctx;           /* `ctx` of the services */
    void *data;          /* state of the method; NULL at first */
    /* Replaces method->on_cancel while `data` belongs to services->permit. */
    void (*on_cancel)(struct rpc_call *call);
    bool needs_leader; /* the call must fail if there is no leader */
    struct access_client client;
    struct access_login login;
    bool is_logging_in;  /* the client's password is being checked */
    bool has_held_input; /* the carrier waits for the end of the login */
    /* For the log of slow calls. The request is freed long before a write ends,
     * so the observer of the services can keep the beginning of its key. */
    uint64_t asked_ns; /* if not 0, the next response calls on_answer */
    uint64_t sent;     /* size of the responses */
    uint32_t received;
    uint32_t key_len;
    uint8_t key[96];
};

/* Begin a call whose `services` are set. Only carriers (struct rpc_carrier)
 * call this. The arguments are those of `identify`. */
static inline void rpc_begin(struct rpc_call *call, struct bytes authorization,
                             const char *peer, const char *certified)
{
    const struct rpc_services *s = call->services;

    call->ctx = s->ctx;
    if (s->identify != NULL) {
        s->identify(call, authorization, peer, certified);
    }
}

/* Return whether the carrier must hold its input, because the client is not
 * identified yet. If so, the carrier's `resume` is called later. */
static inline bool rpc_holds_input(struct rpc_call *call)
{
    call->has_held_input = call->is_logging_in;
    return call->has_held_input;
}

/* Continue a call whose password was checked. This may end and free the call,
 * except inside `identify`. */
static inline void rpc_end_login(struct rpc_call *call)
{
    call->is_logging_in = false;
    if (call->has_held_input) {
        call->carrier->resume(call);
    }
}

/* Cancel the login, if one is running. Carriers do this before they free a
 * call. */
static inline void rpc_release(struct rpc_call *call)
{
    if (call->is_logging_in) {
        call->services->cancel_login(call);
    }
}

/* Begin a message of `len` bytes. Then send its fields with rpc_write, in one
 * or more pieces. json_write_fields describes where a piece may end. In a
 * stream, a message of several pieces needs rpc_begin_measured instead. */
static inline void rpc_begin_message(struct rpc_call *call, size_t len)
{
    const struct rpc_services *s = call->services;

    if (s != NULL && s->traffic != NULL) {
        s->traffic->sent += len;
    }
    call->sent += len;
    if (s != NULL && call->asked_ns != 0) {
        s->on_answer(s->observer, call);
    }
    call->carrier->begin_message(call, len);
}

/* Return whether the call is a stream of JSON. Clients parse each HTTP chunk or
 * WebSocket frame of such a stream by itself, so a message must be exactly one
 * of them. Both begin with their length. Unless the carrier knows it in
 * advance, it has to keep the whole message in memory. */
static inline bool rpc_needs_json_len(const struct rpc_call *call)
{
    return call->carrier->announce_json != NULL && call->method->sends_many;
}

/* Like rpc_begin_message, for a message that is not empty. If
 * rpc_needs_json_len returns true, `json_len` must come from a json_meter. */
static inline void rpc_begin_measured(struct rpc_call *call, size_t len,
                                      size_t json_len)
{
    rpc_begin_message(call, len);
    if (rpc_needs_json_len(call)) {
        call->carrier->announce_json(call, json_len);
    }
}

/* Measure and begin the message that is in `r`. Send it with rpc_write_rope. */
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

/* Limit of the output queued for a call. Further output waits in the
 * service. */
#define RPC_QUEUE_MAX ((size_t)65536)

/* Return how much output to make at a time, and to queue for the call. */
static inline size_t rpc_piece(const struct rpc_call *call)
{
    return payer_piece(call->payer, RPC_QUEUE_MAX);
}

/* Return whether the service may send more now. If the result is false, on_room
 * is called later. Call this before each piece of a long response, and before a
 * large value. */
static inline bool rpc_has_room(struct rpc_call *call)
{
    return call->carrier->has_room(call);
}

/* Write the next pieces of `r` as long as there is space for output. Returns
 * whether all of it is written. If not, on_room is called later. */
bool rpc_write_rope(struct rpc_call *call, struct rope *r);

/* Call on_begin of the services. Carriers (struct rpc_carrier) do this when the
 * method of a call is known. */
static inline void rpc_report_begin(const struct rpc_call *call)
{
    const struct rpc_services *s = call->services;

    if (s->on_begin != NULL) {
        s->on_begin(s->observer, call);
    }
}

/* Call on_cancel, because the client is gone or its deadline has passed. */
static inline void rpc_cancel(struct rpc_call *call)
{
    if (call->data != NULL) {
        (call->on_cancel != NULL ? call->on_cancel
                                 : call->method->on_cancel)(call);
        call->data = NULL;
    }
}

/* Call on_end of the services. rpc_end also does this, so call this function
 * only if the client has ended the call. */
static inline void rpc_report_end(const struct rpc_call *call,
                                  enum rpc_status status)
{
    const struct rpc_services *s = call->services;

    if (s != NULL && s->on_end != NULL && call->method != NULL) {
        s->on_end(s->observer, call, status);
    }
}

/* End the call. `text` is for a status other than RPC_OK. */
static inline void rpc_end(struct rpc_call *call, enum rpc_status status,
                           const char *text)
{
    rpc_report_end(call, status);
    call->carrier->end(call, status, text);
}

/* End a new call if its connection holds too much memory. Returns whether the
 * call goes on. Only carriers call this. */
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

/* End a call that has certainly changed nothing, so that the client repeats it,
 * at another node if `moves` is set. If the protocol cannot express this, the
 * call ends with UNAVAILABLE and `text`. */
static inline void rpc_refuse(struct rpc_call *call, bool moves,
                              const char *text)
{
    rpc_report_end(call, RPC_UNAVAILABLE);
    if (call->carrier->refuse == NULL || !call->carrier->refuse(call, moves)) {
        call->carrier->end(call, RPC_UNAVAILABLE, text);
    }
}

/* Return whether all fields of the type string contain valid UTF-8, as protobuf
 * requires, and no 0 byte, because services read them as C strings. Does not
 * check nested messages, because no request has strings in them. If `d` is
 * NULL, the message can be any bytes. */
bool rpc_has_valid_strings(const ProtobufCMessageDescriptor *d,
                           struct bytes message);

/* Return the first key in a request, or the name of its lock or election.
 * Returns an empty text if there is none. Borrowed from `message`. */
struct bytes rpc_first_key(const ProtobufCMessageDescriptor *d,
                           struct bytes message);

/* Decode a request of the call. Returns NULL if it is malformed. Free the
 * result with protobuf_c_message_free_unpacked. */
static inline void *rpc_unpack(const struct rpc_call *call,
                               struct bytes message)
{
    return protobuf_c_message_unpack(call->method->request, NULL, message.len,
                                     message.data == NULL ? (const uint8_t *)""
                                                          : message.data);
}

/* Pass a request to its method, after `permit`. */
static inline void rpc_deliver(struct rpc_call *call, struct bytes message)
{
    const struct rpc_method *method = call->method;
    ProtobufCMessage *m;

    if (method->on_message != NULL) {
        method->on_message(call, message);
        return;
    }
    m = rpc_unpack(call, message);
    if (m == NULL) {
        rpc_end(call, RPC_INTERNAL, "grpc: the request cannot be decoded");
        return;
    }
    method->on_request(call, m);
    protobuf_c_message_free_unpacked(m, NULL);
}

/* Pass a request to the service. */
static inline void rpc_receive(struct rpc_call *call, struct bytes message)
{
    const struct rpc_services *s = call->services;

    if (s->traffic != NULL) {
        s->traffic->received += message.len;
    }
    if (!rpc_has_valid_strings(call->method->request, message)) {
        rpc_end(call, RPC_INTERNAL,
                "grpc: a string of the request is not valid UTF-8, or has a 0 "
                "byte");
        return;
    }
    if (s->permit == NULL || s->permit(call, message)) {
        rpc_deliver(call, message);
    }
}

/* Send the only response, and end the call. */
static inline void rpc_reply(struct rpc_call *call, struct bytes message)
{
    rpc_send(call, message);
    rpc_end(call, RPC_OK, NULL);
}

#endif /* SRC_RPC_RPC_H */
