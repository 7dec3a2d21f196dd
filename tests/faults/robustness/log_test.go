package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"go.etcd.io/etcd/tests/v3/robustness/model"
)

// dump returns a record for each word: a1.2 is the entry a with index 1 and term 2, c1 a commit index, s5.2 a snapshot.
func dump(words string) []byte {
	text := "{\"kind\":\"segment\"}\n"
	for _, word := range strings.Fields(words) {
		index, term := 0, 0
		_, _ = fmt.Sscanf(word[1:], "%d.%d", &index, &term)
		switch word[0] {
		case 'c':
			text += fmt.Sprintf(`{"kind":"record","record":"state","term":9,"commit":%d}`, index)
		case 's':
			text += fmt.Sprintf(`{"kind":"record","record":"snapshot","index":%d,"term":%d}`, index, term)
		default:
			text += fmt.Sprintf(`{"kind":"record","record":"entry","entry":{"index":%d,"term":%d,"key":"%c"}}`, index, term, word[0])
		}
		text += "\n"
	}
	return []byte(text)
}

func TestMerge(t *testing.T) {
	for _, test := range []struct {
		name string
		logs []string
		want string // keys
		err  string
	}{
		{name: "the same", logs: []string{"a1.1 b2.1 c2", "a1.1 b2.1 c1", "a1.1 c1"}, want: "ab"},
		{name: "replaced", logs: []string{"a1.1 x2.1 x3.1 c1 b2.2 c2", "a1.1 b2.2 c2", "a1.1 x2.1 x3.1 c1"}, want: "ab"},
		{name: "different", logs: []string{"a1.1 b2.1 c2", "a1.1 x2.1 c2", "a1.1 c1"}, err: "committed different entries"},
		{name: "commit of a majority not on disk", logs: []string{"a1.1 b2.1 x3.1 c1", "a1.1 b2.1 c1", "a1.1 c1"}, want: "ab"},
		{name: "own snapshot", logs: []string{"a1.1 b2.1 c1 s2.1 d3.1 c3"}, want: "abd"},
		{name: "snapshot of the leader", logs: []string{"a1.1 x2.1 c1 s3.2 e4.2 c4", "a1.1 b2.2 d3.2 c3"}, want: "abde"},
		{name: "in no log", logs: []string{"a1.1 x2.1 c1 s3.2 e4.2 c4", "a1.1 c1"}, err: errNotJudged.Error()},
	} {
		t.Run(test.name, func(t *testing.T) {
			logs := []memberLog{}
			for _, words := range test.logs {
				log, err := parseLog(dump(words))
				if err != nil {
					t.Fatal(err)
				}
				logs = append(logs, log)
			}
			lines, err := merge(logs)
			if test.err != "" {
				if err == nil || !strings.Contains(err.Error(), test.err) {
					t.Errorf("error %v, not %q", err, test.err)
				}
				return
			}
			got := ""
			for _, line := range lines {
				got += line[len(line)-3 : len(line)-2]
			}
			if err != nil || got != test.want {
				t.Errorf("%q and %v, not %q", got, err, test.want)
			}
		})
	}
}

func TestParseEntry(t *testing.T) {
	value := model.ToValueOrHash("v")
	operations := func(o ...model.EtcdOperation) []model.EtcdOperation { return o }
	write := model.EtcdOperation{Type: model.PutOperation, Put: model.PutOptions{Key: "k", Value: value}}
	leased := model.EtcdOperation{Type: model.PutOperation, Put: model.PutOptions{Key: "k", Value: value, LeaseID: 26}}
	read := model.EtcdOperation{Type: model.RangeOperation, Range: model.RangeOptions{Start: "k", End: "l"}}
	revoke := func(id int64) model.EtcdRequest {
		return model.EtcdRequest{Type: model.LeaseRevoke, LeaseRevoke: &model.LeaseRevokeRequest{LeaseID: id}}
	}
	for _, test := range []struct {
		entry string
		want  []model.EtcdRequest
		err   bool
	}{
		{entry: `"type":"empty"`},
		{entry: `"type":"conf_change","change":"add_node","node":1,"context":""`},
		{entry: `"type":"put","id":"01","key":"k","value":"v","time":"2026-01-02T03:04:05Z"`, want: []model.EtcdRequest{txn(write)}},
		{entry: `"type":"put","key":"k","value_hex":"ff"`, err: true},
		{entry: `"type":"txn","compare":[],"success":[{"put":{"key":"k","value":"v","lease":"000000000000001a"}}],"failure":[]`,
			want: []model.EtcdRequest{txn(leased)}},
		{entry: `"type":"txn","compare":[{"key":"k","result":"EQUAL","mod_revision":4},{"key":"l","result":"EQUAL","version":2},` +
			`{"key":"m","result":"EQUAL","create_revision":0}],"success":[{"delete_range":{"key":"k"}}],` +
			`"failure":[{"range":{"key":"k","range_end":"l"}}]`,
			want: []model.EtcdRequest{{Type: model.Txn, Txn: &model.TxnRequest{
				Conditions:          []model.EtcdCondition{{Key: "k", ExpectedRevision: 4}, {Key: "l", ExpectedVersion: 2}, {Key: "m"}},
				OperationsOnSuccess: remove("k").Txn.OperationsOnSuccess, OperationsOnFailure: operations(read),
			}}}},
		{entry: `"type":"txn","compare":[{"key":"k","result":"GREATER","mod_revision":4}],"success":[],"failure":[]`, err: true},
		{entry: `"type":"txn","compare":[],"success":[{"delete_range":{"key":"k","range_end":"l"}}],"failure":[]`, err: true},
		{entry: `"type":"lease_grant","lease":"000000000000001a","ttl":1`,
			want: []model.EtcdRequest{{Type: model.LeaseGrant, LeaseGrant: &model.LeaseGrantRequest{LeaseID: 26}}}},
		{entry: `"type":"lease_revoke","leases":["0000000000000001","0000000000000002"]`, want: []model.EtcdRequest{revoke(1), revoke(2)}},
		{entry: `"type":"lease_revoke","leases":["0000000000000001"],"only_in_term":3`, want: []model.EtcdRequest{revoke(1)}},
		{entry: `"type":"lease_revoke","leases":["0000000000000001"],"only_in_term":2`},
		{entry: `"type":"lease_revoke","purpose":"epoch","leases":[]`},
		{entry: `"type":"compaction","revision":5`,
			want: []model.EtcdRequest{{Type: model.Compact, Compact: &model.CompactRequest{Revision: 5}}}},
		{entry: `"type":"restored","revision":5`, err: true},
	} {
		got, err := parseEntry(`{"kind":"entry","index":7,"term":3,` + test.entry + `}`)
		if (err != nil) != test.err || errors.Is(err, errNotJudged) {
			t.Errorf("%s: error %v", test.entry, err)
		}
		if diff := cmp.Diff(test.want, got); err == nil && diff != "" {
			t.Errorf("%s: %s", test.entry, diff)
		}
	}
}
