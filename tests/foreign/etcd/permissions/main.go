// Permissions makes each call of etcd's API as one client. For each, it prints whether the client may make it, or the error
// that refuses it. Other errors count as allowed.
//
//	permissions -set-up ENDPOINT
//	permissions [-ca FILE -cert FILE -key FILE] [-user NAME] [-token TOKEN] ENDPOINT
//
// With -set-up it creates the keys, leases and users for the other calls, and enables authentication. The users are `app`,
// which may do everything with /app/, and `root`. Their passwords are their names.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const callLimit = 10 * time.Second

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "permissions:", err)
		os.Exit(2)
	}
}

// transport returns the credentials for the connection. Without files it is not encrypted.
func transport(ca, cert, key string) credentials.TransportCredentials {
	if ca == "" {
		return insecure.NewCredentials()
	}
	pem, err := os.ReadFile(ca)
	check(err)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(pem)
	if cert != "" {
		pair, err := tls.LoadX509KeyPair(cert, key)
		check(err)
		config.Certificates = []tls.Certificate{pair}
	}
	return credentials.NewTLS(config)
}

func setUp(ctx context.Context, endpoint string, how credentials.TransportCredentials) {
	conn, err := grpc.NewClient(endpoint, grpc.WithTransportCredentials(how))
	check(err)
	auth, lease, kv := pb.NewAuthClient(conn), pb.NewLeaseClient(conn), pb.NewKVClient(conn)
	for id, key := range []string{"", "/app/leased", "/other/leased"} {
		_, err = lease.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: int64(id + 1), TTL: 100000})
		check(err)
		if key != "" {
			_, err = kv.Put(ctx, &pb.PutRequest{Key: []byte(key), Lease: int64(id + 1)})
			check(err)
		}
	}
	_, err = auth.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: "app"})
	check(err)
	_, err = auth.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: "app", Perm: appKeys})
	check(err)
	for _, name := range []string{"app", "root"} {
		_, err = auth.UserAdd(ctx, &pb.AuthUserAddRequest{Name: name, Password: name})
		check(err)
		_, err = auth.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: name, Role: name})
		check(err)
	}
	_, err = auth.AuthEnable(ctx, &pb.AuthEnableRequest{})
	check(err)
}

// ask makes one call of any kind, and returns the error of its first response.
func ask(ctx context.Context, conn *grpc.ClientConn, c call) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, c.method)
	if err != nil {
		return err
	}
	if err := stream.SendMsg(c.request); err != nil {
		return stream.RecvMsg(&pb.WatchResponse{}) // the response contains the reason
	}
	if _, watches := c.request.(*pb.WatchRequest); watches {
		answer := &pb.WatchResponse{}
		err := stream.RecvMsg(answer)
		if err == nil && answer.Canceled {
			_, text, _ := strings.Cut(answer.CancelReason, "desc = ")
			return status.Error(codes.PermissionDenied, text)
		}
		return err
	}
	if err := stream.CloseSend(); err != nil {
		return err
	}
	return stream.RecvMsg(&raw{})
}

// raw can decode any response, because it ignores unknown fields.
type raw = pb.AuthEnableRequest

// outcome returns "allowed" unless the call was refused because of its client.
func outcome(c call, err error) string {
	s := status.Convert(err)
	for _, text := range []string{"permission denied", "user name is empty", "invalid auth token", "revision of auth store",
		"user name not found", "user not found", "auth: "} {
		if strings.Contains(s.Message(), text) {
			if strings.HasPrefix(c.method, "/v3") { // etcd returns the code Unknown for every error of locks and elections
				return s.Message()
			}
			return s.Code().String() + ": " + s.Message()
		}
	}
	if s.Code() == codes.DeadlineExceeded || s.Code() == codes.Unavailable || s.Code() == codes.Unimplemented {
		return s.Code().String() + ": " + s.Message() // the result is unknown
	}
	return "allowed"
}

func main() {
	ca := flag.String("ca", "", "the CA of the server")
	cert := flag.String("cert", "", "the certificate of the client")
	key := flag.String("key", "", "its key")
	user := flag.String("user", "", "log in as this user")
	token := flag.String("token", "", "send this token")
	makes := flag.Bool("set-up", false, "make what is asked for")
	flag.Parse()
	if flag.NArg() != 1 {
		flag.Usage()
		os.Exit(2)
	}
	ctx := context.Background()
	how := transport(*ca, *cert, *key)
	if *makes {
		setUp(ctx, flag.Arg(0), how)
		return
	}
	conn, err := grpc.NewClient(flag.Arg(0), grpc.WithTransportCredentials(how))
	check(err)
	if *user != "" {
		answer, err := pb.NewAuthClient(conn).Authenticate(ctx, &pb.AuthenticateRequest{Name: *user, Password: *user})
		check(err)
		*token = answer.Token
	}
	if *token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "token", *token)
	}
	for _, c := range calls(fmt.Sprintf("%d", time.Now().UnixNano())) {
		fmt.Printf("%s\t%s\n", c.name, outcome(c, ask(ctx, conn, c)))
	}
}

var appKeys = &authpb.Permission{PermType: authpb.READWRITE, Key: []byte("/app/"), RangeEnd: []byte("/app0")}

type call struct {
	name    string
	method  string
	request proto.Message
}
