package main

import (
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
)

const lease = 7

func txn(o ...model.EtcdOperation) model.EtcdRequest {
	return model.EtcdRequest{Type: model.Txn, Txn: &model.TxnRequest{OperationsOnSuccess: o}}
}

func put(key, value string) model.EtcdRequest {
	options := model.PutOptions{Key: key, Value: model.ToValueOrHash(value), LeaseID: lease}
	return txn(model.EtcdOperation{Type: model.PutOperation, Put: options})
}

func remove(key string) model.EtcdRequest {
	return txn(model.EtcdOperation{Type: model.DeleteOperation, Delete: model.DeleteOptions{Key: key}})
}

func event(revision int64, kind model.OperationType, key, value string) model.WatchEvent {
	return model.WatchEvent{PersistedEvent: model.PersistedEvent{
		Event: model.Event{Type: kind, Key: key, Value: model.ToValueOrHash(value)}, Revision: revision,
		IsCreate: kind == model.PutOperation,
	}}
}

// TestRecord checks the log against these requests of clients: a=1 and b=2 with a lease, and two deletions of a without
// a response.
func TestRecord(t *testing.T) {
	grant := model.EtcdRequest{Type: model.LeaseGrant, LeaseGrant: &model.LeaseGrantRequest{LeaseID: lease}}
	revoke := model.EtcdRequest{Type: model.LeaseRevoke, LeaseRevoke: &model.LeaseRevokeRequest{LeaseID: lease}}
	a, b := event(2, model.PutOperation, "a", "1"), event(3, model.PutOperation, "b", "2")
	for _, test := range []struct {
		name, err string
		log       []model.EtcdRequest
		watch     []model.WatchEvent
		kinds     string // kinds of the writes
		ended     int64  // revision at which the lease ended
		deleted   int64  // number of deletions of a
	}{
		{name: "in order", log: []model.EtcdRequest{grant, put("a", "1"), put("b", "2")}, watch: []model.WatchEvent{a, b},
			kinds: "leaseGrant txn txn"},
		{name: "not all watched", log: []model.EtcdRequest{grant, put("a", "1"), put("b", "2")}, watch: []model.WatchEvent{b},
			kinds: "leaseGrant txn txn"},
		{name: "twice", log: []model.EtcdRequest{grant, put("a", "1"), put("a", "1")}, err: "a=1 is written more often than sent"},
		{name: "never sent", log: []model.EtcdRequest{grant, put("a", "3")}, err: "a=3 is written more often than sent"},
		{name: "a watch differs", log: []model.EtcdRequest{grant, put("b", "2")}, watch: []model.WatchEvent{a}, err: "revision 2 is"},
		{name: "a watch saw more", log: []model.EtcdRequest{grant, put("a", "1")}, watch: []model.WatchEvent{a, b}, err: "revision 3 is"},
		{name: "end of the lease", log: []model.EtcdRequest{grant, put("a", "1"), put("b", "2"), revoke}, watch: []model.WatchEvent{
			a, b, event(4, model.DeleteOperation, "a", ""), event(4, model.DeleteOperation, "b", ""),
		}, kinds: "leaseGrant txn txn leaseRevoke", ended: 4},
		{name: "end of a lease without keys", log: []model.EtcdRequest{grant, revoke}, kinds: "leaseGrant leaseRevoke"},
		{name: "deleted once", log: []model.EtcdRequest{grant, put("a", "1"), remove("a"), remove("a")}, watch: []model.WatchEvent{
			a, event(3, model.DeleteOperation, "a", ""),
		}, kinds: "leaseGrant txn txn", deleted: 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			client := report.ClientReport{Watch: []model.WatchOperation{{Responses: []model.WatchResponse{{Events: test.watch}}}}}
			for _, request := range []model.EtcdRequest{put("a", "1"), put("b", "2"), remove("a"), remove("a")} {
				client.KeyValue = append(client.KeyValue, porcupine.Operation{
					Input: request, Output: model.MaybeEtcdResponse{Error: "no answer"},
				})
			}
			r, err := newRecord(test.log, []report.ClientReport{client}, map[int64]time.Duration{lease: time.Second})
			if test.err != "" {
				if err == nil || !strings.Contains(err.Error(), test.err) {
					t.Errorf("error %v, not %q", err, test.err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			kinds := []string{}
			for _, request := range r.writes {
				kinds = append(kinds, string(request.Type))
			}
			if got := strings.Join(kinds, " "); got != test.kinds {
				t.Errorf("%q, not %q", got, test.kinds)
			}
			if r.ended[lease] != test.ended || r.deleted["a"] != test.deleted {
				t.Errorf("ended at %d, not %d; deleted %d times, not %d", r.ended[lease], test.ended, r.deleted["a"], test.deleted)
			}
		})
	}
}
