package main

import (
	"sort"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	epb "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	lpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Cases that check which fields a response has. Clients in some languages distinguish a missing header from an empty
// one.

// fieldsOf returns the names of the fields that are set, in alphabetical order.
func fieldsOf(m proto.Message) string {
	names := []string{}
	m.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		names = append(names, string(f.Name()))
		return true
	})
	sort.Strings(names)
	return strings.Join(names, " ")
}

// answer returns a response in the form that cases compare.
func answer[M proto.Message](t *T, m M, err error) proto.Message {
	t.ok(err)
	return m
}

func (t *T) keepAlive(id int64) proto.Message {
	s, err := t.lease.LeaseKeepAlive(t.ctx)
	t.ok(err)
	t.ok(s.Send(&pb.LeaseKeepAliveRequest{ID: id}))
	r, err := s.Recv()
	return answer(t, r, err)
}

func init() {
	check := func(t *T, what, fields string, m proto.Message) { t.want("fields of "+what, fields, fieldsOf(m)) }
	add("fields/leases", func(t *T) {
		id := t.grant(60)
		t.putLease("k", "1", id)
		ask := func(id int64) proto.Message {
			r, err := t.lease.LeaseTimeToLive(t.ctx, &pb.LeaseTimeToLiveRequest{ID: id, Keys: true})
			return answer(t, r, err)
		}
		check(t, "LeaseTimeToLive", "ID TTL grantedTTL header keys", ask(id))
		check(t, "LeaseKeepAlive", "ID TTL header", t.keepAlive(id))
		r, err := t.lease.LeaseRevoke(t.ctx, &pb.LeaseRevokeRequest{ID: id})
		check(t, "LeaseRevoke", "header", answer(t, r, err))
		check(t, "LeaseTimeToLive of none", "ID TTL header", ask(id))
		check(t, "LeaseKeepAlive of none", "ID header", t.keepAlive(id))
	})
	add("fields/locks-and-elections", func(t *T) {
		id := t.grant(60)
		locks, elections := lpb.NewLockClient(t.cli.ActiveConnection()), epb.NewElectionClient(t.cli.ActiveConnection())
		l, err := locks.Lock(t.ctx, &lpb.LockRequest{Name: t.key("l"), Lease: id})
		check(t, "Lock", "header key", answer(t, l, err))
		u, err := locks.Unlock(t.ctx, &lpb.UnlockRequest{Key: l.Key})
		check(t, "Unlock", "header", answer(t, u, err))
		c, err := elections.Campaign(t.ctx, &epb.CampaignRequest{Name: t.key("e"), Lease: id, Value: []byte("v")})
		check(t, "Campaign", "header leader", answer(t, c, err))
		check(t, "the leader's key", "key lease name rev", c.Leader)
		a, err := elections.Leader(t.ctx, &epb.LeaderRequest{Name: t.key("e")})
		check(t, "Leader", "header kv", answer(t, a, err))
		p, err := elections.Proclaim(t.ctx, &epb.ProclaimRequest{Leader: c.Leader, Value: []byte("w")})
		check(t, "Proclaim", "header", answer(t, p, err))
		r, err := elections.Resign(t.ctx, &epb.ResignRequest{Leader: c.Leader})
		check(t, "Resign", "header", answer(t, r, err))
	})
	add("fields/cluster", func(t *T) {
		t.put("k", "1")
		conn := t.cli.ActiveConnection()
		m, err := pb.NewClusterClient(conn).MemberList(t.ctx, &pb.MemberListRequest{})
		check(t, "MemberList", "header members", answer(t, m, err))
		check(t, "a member", "ID clientURLs name peerURLs", m.Members[0])
		h, err := pb.NewMaintenanceClient(conn).Hash(t.ctx, &pb.HashRequest{})
		check(t, "Hash", "hash header", answer(t, h, err))
		s, err := pb.NewAuthClient(conn).AuthStatus(t.ctx, &pb.AuthStatusRequest{})
		check(t, "AuthStatus", "authRevision header", answer(t, s, err))
	})
}
