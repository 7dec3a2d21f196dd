package main

import (
	"path"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	election "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	lock "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/proto"
)

const (
	unknown   = 12345 // not the id of any member or lease
	noUser    = "nobody"
	kv        = "/etcdserverpb.KV/"
	watch     = "/etcdserverpb.Watch/"
	lease     = "/etcdserverpb.Lease/"
	cluster   = "/etcdserverpb.Cluster/"
	care      = "/etcdserverpb.Maintenance/"
	auth      = "/etcdserverpb.Auth/"
	locks     = "/v3lockpb.Lock/"
	elections = "/v3electionpb.Election/"
)

// calls returns every call of the API, for keys that the user app may use and for others. No call changes the result of
// a later one, whichever client makes it, because they name members, users and roles that do not exist. `own` is part
// of the names of locks.
func calls(own string) []call {
	list := []call{}
	add := func(method string, request proto.Message, of ...string) {
		name := path.Base(method)
		for _, o := range of {
			name += " " + o
		}
		list = append(list, call{name, method, request})
	}
	for _, dir := range []string{"/app/", "/other/"} {
		key := []byte(dir + "a")
		name := []byte(dir + own)
		read := &pb.RangeRequest{Key: key}
		write := &pb.PutRequest{Key: key}
		leader := &election.LeaderKey{Name: name, Key: append(name, "/1"...), Lease: unknown}
		add(kv+"Range", read, dir)
		add(kv+"RangeStream", read, dir)
		add(kv+"Put", write, dir)
		add(kv+"DeleteRange", &pb.DeleteRangeRequest{Key: key}, dir)
		add(kv+"Txn", &pb.TxnRequest{Compare: []*pb.Compare{{Key: key}}}, "comparing", dir)
		add(kv+"Txn", &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: read}}}},
			"reading", dir)
		add(kv+"Txn", &pb.TxnRequest{Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: write}}}},
			"not writing", dir)
		add(watch+"Watch", &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
			CreateRequest: &pb.WatchCreateRequest{Key: key}}}, dir)
		add(locks+"Lock", &lock.LockRequest{Name: name}, dir)
		add(locks+"Unlock", &lock.UnlockRequest{Key: append(name, "/1"...)}, dir)
		add(elections+"Campaign", &election.CampaignRequest{Name: append(name, 'e')}, dir)
		add(elections+"Proclaim", &election.ProclaimRequest{Leader: leader}, dir)
		add(elections+"Leader", &election.LeaderRequest{Name: name}, dir)
		add(elections+"Resign", &election.ResignRequest{Leader: leader}, dir)
	}
	add(kv+"Range", &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}, "all")
	add(kv+"Range", &pb.RangeRequest{Key: []byte("/app/a"), Serializable: true}, "serializable")
	add(kv+"Txn", &pb.TxnRequest{}, "empty")
	add(kv+"Compact", &pb.CompactionRequest{Revision: 1 << 50})
	for id, of := range []string{"no lease", "without keys", "of /app/", "of /other/"} {
		id := int64(id)
		if id == 0 {
			id = unknown
		}
		add(lease+"LeaseKeepAlive", &pb.LeaseKeepAliveRequest{ID: id}, of)
		add(lease+"LeaseTimeToLive", &pb.LeaseTimeToLiveRequest{ID: id}, of)
		add(lease+"LeaseTimeToLive", &pb.LeaseTimeToLiveRequest{ID: id, Keys: true}, "keys", of)
	}
	add(lease+"LeaseGrant", &pb.LeaseGrantRequest{TTL: 60})
	add(lease+"LeaseRevoke", &pb.LeaseRevokeRequest{ID: unknown}, "no lease")
	add(lease+"LeaseRevoke", &pb.LeaseRevokeRequest{ID: 3}, "of /other/")
	add(lease+"LeaseLeases", &pb.LeaseLeasesRequest{})

	add(cluster+"MemberList", &pb.MemberListRequest{})
	add(cluster+"MemberList", &pb.MemberListRequest{Linearizable: true}, "linearizable")
	add(cluster+"MemberAdd", &pb.MemberAddRequest{PeerURLs: []string{"http://127.0.0.1:1"}})
	add(cluster+"MemberRemove", &pb.MemberRemoveRequest{ID: unknown})
	add(cluster+"MemberUpdate", &pb.MemberUpdateRequest{ID: unknown, PeerURLs: []string{"http://127.0.0.1:1"}})
	add(cluster+"MemberPromote", &pb.MemberPromoteRequest{ID: unknown})

	add(care+"Status", &pb.StatusRequest{})
	add(care+"Alarm", &pb.AlarmRequest{}, "get")
	add(care+"Alarm", &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: unknown}, "deactivate")
	add(care+"Defragment", &pb.DefragmentRequest{})
	add(care+"Hash", &pb.HashRequest{})
	add(care+"HashKV", &pb.HashKVRequest{})
	add(care+"Snapshot", &pb.SnapshotRequest{})
	add(care+"MoveLeader", &pb.MoveLeaderRequest{TargetID: unknown})
	add(care+"Downgrade", &pb.DowngradeRequest{Action: pb.DowngradeRequest_VALIDATE, Version: "x"})

	add(auth+"AuthStatus", &pb.AuthStatusRequest{})
	add(auth+"Authenticate", &pb.AuthenticateRequest{Name: "app", Password: "app"})
	add(auth+"UserAdd", &pb.AuthUserAddRequest{Name: "app", Password: "x"})
	add(auth+"UserDelete", &pb.AuthUserDeleteRequest{Name: noUser})
	add(auth+"UserChangePassword", &pb.AuthUserChangePasswordRequest{Name: noUser, Password: "x"})
	add(auth+"UserGrantRole", &pb.AuthUserGrantRoleRequest{User: noUser, Role: "app"})
	add(auth+"UserRevokeRole", &pb.AuthUserRevokeRoleRequest{Name: noUser, Role: "app"})
	add(auth+"UserList", &pb.AuthUserListRequest{})
	add(auth+"RoleAdd", &pb.AuthRoleAddRequest{Name: "app"})
	add(auth+"RoleDelete", &pb.AuthRoleDeleteRequest{Role: noUser})
	add(auth+"RoleGrantPermission", &pb.AuthRoleGrantPermissionRequest{Name: noUser, Perm: appKeys})
	add(auth+"RoleRevokePermission", &pb.AuthRoleRevokePermissionRequest{Role: noUser, Key: []byte("a")})
	add(auth+"RoleList", &pb.AuthRoleListRequest{})
	for _, name := range []string{"app", "root", noUser} {
		add(auth+"UserGet", &pb.AuthUserGetRequest{Name: name}, name)
		add(auth+"RoleGet", &pb.AuthRoleGetRequest{Role: name}, name)
	}
	add("/grpc.health.v1.Health/Check", &grpc_health_v1.HealthCheckRequest{})
	return list
}
