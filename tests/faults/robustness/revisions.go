package main

import (
	"fmt"
	"math"
	"reflect"
	"time"

	"github.com/anishathalye/porcupine"

	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
)

// record contains the effects of the clients' requests according to the log.
type record struct {
	writes  []model.EtcdRequest // in the order of the log, without requests that changed nothing
	replay  *model.EtcdReplay
	revoked map[[2]int64]bool       // lease, and the revision of the response or 0
	expires map[int64]time.Duration // leases that no client revokes, and the earliest end of each
	ended   map[int64]int64         // leases with keys, and the revision that deleted their keys
	deleted map[string]int64        // number of deletions of a key by requests without a response
}

// newRecord compares the log with the requests of the clients, and with the watches of all keys.
func newRecord(log []model.EtcdRequest, reports []report.ClientReport, expires map[int64]time.Duration) (*record, error) {
	r := &record{revoked: map[[2]int64]bool{}, expires: expires, ended: map[int64]int64{}, deleted: map[string]int64{}}
	r.follow(log)
	sent, events := map[model.PutOptions]int{}, map[int64][]model.PersistedEvent{}
	for _, client := range reports {
		for _, op := range client.KeyValue {
			r.addAnswer(op.Input.(model.EtcdRequest), op.Output.(model.MaybeEtcdResponse))
			if request := op.Input.(model.EtcdRequest); request.Type == model.Txn {
				for _, o := range request.Txn.AllOperations() {
					sent[model.PutOptions{Key: o.Put.Key, Value: o.Put.Value}]++
				}
			}
		}
	}
	for _, e := range r.replay.Events {
		events[e.Revision] = append(events[e.Revision], e)
		if e.Type != model.PutOperation {
			continue
		}
		put := model.PutOptions{Key: e.Key, Value: e.Value}
		if sent[put]--; sent[put] < 0 {
			return nil, fmt.Errorf("%s=%s is written more often than sent, the last time at %d", e.Key, e.Value.Value, e.Revision)
		}
	}
	for _, client := range reports {
		for _, watch := range client.Watch {
			if err := compareWatch(watch, events); err != nil {
				return nil, err
			}
		}
	}
	return r, nil
}

// follow collects the requests that changed something. Others would mislead the validator: if one request has a
// response, the validator assigns it to every equal request in the log.
func (r *record) follow(log []model.EtcdRequest) {
	operations := []porcupine.Operation{}
	for _, request := range log {
		operations = append(operations, porcupine.Operation{Input: request})
	}
	state := model.DeterministicModel(model.ModelKeys(operations)).Init().(model.EtcdState)
	for _, request := range log {
		next, answer := state.Step(request)
		if next.Equal(state) {
			continue
		}
		r.writes = append(r.writes, request)
		if request.Type == model.LeaseRevoke && next.Revision > state.Revision {
			r.ended[request.LeaseRevoke.LeaseID] = next.Revision
		}
		r.countDeleted(request, answer, 1)
		state = next
	}
	r.replay = model.NewReplay(r.writes)
}

func (r *record) countDeleted(request model.EtcdRequest, answer model.MaybeEtcdResponse, sign int64) {
	if answer.Txn != nil && !answer.Txn.Failure {
		for i, result := range answer.Txn.Results {
			r.deleted[request.Txn.OperationsOnSuccess[i].Delete.Key] += sign * result.Deleted
		}
	}
}

func (r *record) addAnswer(request model.EtcdRequest, answer model.MaybeEtcdResponse) {
	r.countDeleted(request, answer, -1)
	if request.Type == model.LeaseRevoke {
		r.revoked[[2]int64{request.LeaseRevoke.LeaseID, answer.Revision}] = true
	}
}

// compareWatch returns an error if a watch of all keys received other events of a revision than those in the log.
func compareWatch(watch model.WatchOperation, events map[int64][]model.PersistedEvent) error {
	if watch.Request.Key != "" {
		return nil
	}
	own := map[int64][]model.PersistedEvent{}
	for _, response := range watch.Responses {
		for _, e := range response.Events {
			own[e.Revision] = append(own[e.Revision], e.PersistedEvent)
		}
	}
	for revision, seen := range own {
		if !reflect.DeepEqual(seen, events[revision]) {
			return fmt.Errorf("revision %d is %+v in the log, but a watch saw %+v", revision, events[revision], seen)
		}
	}
	return nil
}

// complete returns the reports with the outcome of requests without a response, taken from the log. Each request with
// an unknown outcome would double the number of possible orders. It also adds the ends of leases that no client
// revoked.
func (r *record) complete(reports []report.ClientReport, newID func() int) []report.ClientReport {
	whole := []report.ClientReport{r.expired(newID)}
	for _, client := range reports {
		all := client.KeyValue
		client.KeyValue = nil
		for _, op := range all {
			request, answer := op.Input.(model.EtcdRequest), op.Output.(model.MaybeEtcdResponse)
			if answer.Error != "" {
				if !r.hadEffect(request) {
					continue
				}
				if request.Type == model.LeaseRevoke {
					lease := request.LeaseRevoke.LeaseID
					r.revoked[[2]int64{lease, r.ended[lease]}] = true
					op.Output, op.Return = model.MaybeEtcdResponse{Persisted: true, PersistedRevision: r.ended[lease]}, math.MaxInt64
				}
			}
			client.KeyValue = append(client.KeyValue, op)
		}
		whole = append(whole, client)
	}
	return whole
}

// hadEffect returns whether another client may have observed an effect of a request without a response.
func (r *record) hadEffect(request model.EtcdRequest) bool {
	switch request.Type {
	case model.Compact, model.LeaseGrant:
		return false // the compactor never repeats a revision, and no client has the id of the lease
	case model.LeaseRevoke:
		revision := r.ended[request.LeaseRevoke.LeaseID]
		return revision > 0 && !r.revoked[[2]int64{request.LeaseRevoke.LeaseID, revision}]
	case model.Txn:
		for _, o := range request.Txn.AllOperations() {
			if o.Type == model.PutOperation || o.Type == model.DeleteOperation && r.deleted[o.Delete.Key] > 0 {
				return true
			}
		}
		return false
	}
	return true
}

// expired reports the ends of leases that no client revoked as requests of another client, which were not sent before
// the leases were due.
func (r *record) expired(newID func() int) report.ClientReport {
	own := report.ClientReport{}
	for lease, earliest := range r.expires {
		if revision := r.ended[lease]; revision > 0 {
			answer := model.MaybeEtcdResponse{Persisted: true, PersistedRevision: revision}
			own.KeyValue = append(own.KeyValue, porcupine.Operation{
				ClientId: newID(),
				Input:    model.EtcdRequest{Type: model.LeaseRevoke, LeaseRevoke: &model.LeaseRevokeRequest{LeaseID: lease}},
				Call:     earliest.Nanoseconds(), Return: math.MaxInt64,
				Output: answer, Metadata: answer,
			})
		}
	}
	return own
}
