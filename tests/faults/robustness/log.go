package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os/exec"
	"strconv"
	"strings"

	"go.etcd.io/etcd/tests/v3/robustness/model"
)

// entry is an entry of the log in the output of raftexample-dump --json.
type entry struct {
	Kind, Type, ID, Time, By string
	entryID

	Key, Value string // for a plain put

	Compare          []compare
	Success, Failure []operation

	Lease      string
	TTL        int64
	Leases     []string
	Purpose    string           // why an entry revokes no lease, for example to begin an epoch
	OnlyInTerm uint64           `json:"only_in_term"`
	Left       map[string]int64 `json:"left_ms"`
	Revision   int64            // for a compaction
}

type compare struct {
	Key, Result string
	Version     *int64
	Created     *int64 `json:"create_revision"`
	Modified    *int64 `json:"mod_revision"`
}

type operation struct {
	Put *struct {
		Key, Value, Lease string
		PrevKV            bool `json:"prev_kv"`
	}
	Delete *struct {
		Key    string
		PrevKV bool `json:"prev_kv"`
	} `json:"delete_range"`
	Range *struct {
		Key          string
		End          string `json:"range_end"`
		Limit        int64
		KeysOnly     bool `json:"keys_only"`
		Serializable bool
	}
}

// memberLog contains the entries that were on a member's disk at the end, as lines. Committed entries are never
// replaced. There may be gaps where the member received a snapshot.
type memberLog struct {
	lines        map[uint64]string // entries by index
	terms        map[uint64]uint64
	last, commit uint64
}

// readLogs reads the logs in these data directories with the program dump, and returns the requests in their committed
// entries.
func readLogs(dump string, places []string) (list []model.EtcdRequest, err error) {
	all := []memberLog{}
	for _, data := range places {
		out, err := exec.Command(dump, "--json", data).Output()
		if err != nil {
			return nil, fmt.Errorf("%s --json %s: %w", dump, data, err)
		}
		one, err := parseLog(out)
		if err != nil {
			return nil, fmt.Errorf("log in %s: %w", data, err)
		}
		all = append(all, one)
	}
	lines, err := merge(all)
	if err != nil {
		return nil, err
	}
	for _, line := range lines {
		some, err := parseEntry(line)
		if err != nil {
			return nil, fmt.Errorf("%w: %s", err, line)
		}
		list = append(list, some...)
	}
	return list, nil
}

// parseLog reads all records, because the dump's list of valid entries leaves out those before the last two snapshots.
func parseLog(dump []byte) (memberLog, error) {
	log := memberLog{lines: map[uint64]string{}, terms: map[uint64]uint64{}}
	for line := range bytes.Lines(dump) {
		var r struct {
			Kind, Record        string
			Index, Term, Commit uint64
			Entry               json.RawMessage
		}
		if err := json.Unmarshal(line, &r); err != nil {
			return log, err
		}
		switch {
		case r.Kind != "record":
		case r.Record == "state":
			log.commit = max(log.commit, r.Commit)
		case r.Record == "entry":
			var e entryID
			if err := json.Unmarshal(r.Entry, &e); err != nil {
				return log, err
			}
			log.cut(e.Index)
			log.lines[e.Index], log.terms[e.Index], log.last = string(r.Entry), e.Term, e.Index
		case r.Record == "snapshot":
			if log.terms[r.Index] != r.Term { // a snapshot of the leader, which replaces entries that may not be committed
				log.cut(log.commit + 1)
				log.last = r.Index
			}
			log.commit = max(log.commit, r.Index)
		}
	}
	return log, nil
}

type entryID struct{ Index, Term uint64 }

// cut removes the entries from an index on.
func (l *memberLog) cut(from uint64) {
	for ; l.last >= from && l.last > 0; l.last-- {
		delete(l.lines, l.last)
		delete(l.terms, l.last)
	}
}

// merge returns the committed entries, which must be the same on all members. For the last entries, the commit may not
// be on any disk. There it is sufficient that a majority has them.
func merge(logs []memberLog) (list []string, err error) {
	last := uint64(0)
	for _, log := range logs {
		last = max(last, log.commit)
	}
	for index := uint64(1); ; index++ {
		committed, copies := "", map[string]int{}
		for _, log := range logs {
			line := log.lines[index]
			copies[line]++
			if line == "" || index > log.commit && (index <= last || copies[line] <= members/2) {
				continue
			}
			if committed != "" && committed != line {
				return nil, fmt.Errorf("members have committed different entries: %s and %s", committed, line)
			}
			committed = line
		}
		if committed == "" && index <= last {
			return nil, fmt.Errorf("%w: no member has entry %d any more", errNotJudged, index)
		}
		if committed == "" {
			return list, nil
		}
		list = append(list, committed)
	}
}

// parseEntry returns an error for entries that the model does not support, and skips those that change no key.
func parseEntry(line string) ([]model.EtcdRequest, error) {
	var kind struct{ Type string }
	if err := json.Unmarshal([]byte(line), &kind); err != nil {
		return nil, err
	}
	switch kind.Type {
	case "empty", "conf_change", "conf_change_v2", "level", "max_data", "alarm":
		return nil, nil
	}
	e, d := entry{}, json.NewDecoder(strings.NewReader(line))
	d.DisallowUnknownFields()
	if err := d.Decode(&e); err != nil {
		return nil, err
	}
	switch e.Type {
	case "put":
		put := model.PutOptions{Key: e.Key, Value: model.ToValueOrHash(e.Value)}
		txn := &model.TxnRequest{OperationsOnSuccess: []model.EtcdOperation{{Type: model.PutOperation, Put: put}}}
		return []model.EtcdRequest{{Type: model.Txn, Txn: txn}}, nil
	case "txn":
		txn, err := e.txn()
		return []model.EtcdRequest{{Type: model.Txn, Txn: txn}}, err
	case "lease_grant":
		id, err := parseLease(e.Lease)
		return []model.EtcdRequest{{Type: model.LeaseGrant, LeaseGrant: &model.LeaseGrantRequest{LeaseID: id}}}, err
	case "lease_revoke":
		return e.revocations()
	case "compaction":
		return []model.EtcdRequest{{Type: model.Compact, Compact: &model.CompactRequest{Revision: e.Revision}}}, nil
	}
	return nil, fmt.Errorf("the model does not support %s", e.Type)
}

// revocations returns one request for each lease. Revocations by a leader have no effect in a later term.
func (e *entry) revocations() (list []model.EtcdRequest, err error) {
	if e.OnlyInTerm != 0 && e.OnlyInTerm != e.Term {
		return nil, nil
	}
	for _, lease := range e.Leases {
		id, err := parseLease(lease)
		if err != nil {
			return nil, err
		}
		list = append(list, model.EtcdRequest{Type: model.LeaseRevoke, LeaseRevoke: &model.LeaseRevokeRequest{LeaseID: id}})
	}
	return list, nil
}

func (e *entry) txn() (txn *model.TxnRequest, err error) {
	txn = &model.TxnRequest{}
	for _, c := range e.Compare {
		condition := model.EtcdCondition{Key: c.Key}
		switch {
		case c.Result == "EQUAL" && c.Modified != nil:
			condition.ExpectedRevision = *c.Modified
		case c.Result == "EQUAL" && c.Version != nil && *c.Version > 0:
			condition.ExpectedVersion = *c.Version
		case c.Result == "EQUAL" && c.Created != nil && *c.Created == 0, c.Result == "EQUAL" && c.Version != nil:
			// The condition requires that the key does not exist, so the revision of its last change is also 0.
		default:
			return nil, fmt.Errorf("the model does not support this condition")
		}
		txn.Conditions = append(txn.Conditions, condition)
	}
	if txn.OperationsOnSuccess, err = parseOperations(e.Success); err == nil {
		txn.OperationsOnFailure, err = parseOperations(e.Failure)
	}
	return txn, err
}

func parseOperations(all []operation) (list []model.EtcdOperation, err error) {
	for _, o := range all {
		var known model.EtcdOperation
		switch {
		case o.Put != nil:
			known.Type = model.PutOperation
			known.Put = model.PutOptions{Key: o.Put.Key, Value: model.ToValueOrHash(o.Put.Value)}
			if o.Put.Lease != "" {
				known.Put.LeaseID, err = parseLease(o.Put.Lease)
			}
		case o.Delete != nil:
			known.Type, known.Delete.Key = model.DeleteOperation, o.Delete.Key
		case o.Range != nil:
			known.Type = model.RangeOperation
			known.Range = model.RangeOptions{Start: o.Range.Key, End: o.Range.End, Limit: o.Range.Limit, KeysOnly: o.Range.KeysOnly}
		default:
			err = fmt.Errorf("the model does not support this operation")
		}
		if err != nil {
			return nil, err
		}
		list = append(list, known)
	}
	return list, nil
}

func parseLease(hex string) (int64, error) {
	id, err := strconv.ParseUint(strings.TrimSpace(hex), 16, 64)
	return int64(id), err
}
