// This program writes a key, increments a counter by compare-and-swap, works
// under a lock, and then watches the key until you press Ctrl-C. It carries on
// if a node or the whole cluster fails at any point, and needs rights only for
// the prefix /app/. docs/etcd-api.md lists the environment variables that it
// reads.
//
//	raftexample user add app --write /app/
//	go mod init client && go mod tidy && RAFTEXAMPLE_LOGIN=app.pem go run .
package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// If we die, our lock is released after this many seconds. The client needs up
// to 13 seconds to leave a node that hangs, so the time must be longer than that.
const lockTTL = 20

var errPlaceLost = errors.New("lost our place in the queue for the lock")

// readLogin returns the URLs and the settings for TLS from a file that
// `raftexample user add` has written.
func readLogin(path string) ([]string, *tls.Config, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	certificate, err := tls.X509KeyPair(text, text)
	if err != nil {
		return nil, nil, err
	}
	config := &tls.Config{Certificates: []tls.Certificate{certificate}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(text)

	var urls []string
	for line := range strings.Lines(string(text)) {
		if url, found := strings.CutPrefix(line, "url: "); found {
			urls = append(urls, strings.TrimSpace(url))
		}
	}
	return urls, config, nil
}

func connect() (*clientv3.Client, error) {
	var urls []string
	var tlsConfig *tls.Config
	var err error
	if login := os.Getenv("RAFTEXAMPLE_LOGIN"); login != "" {
		urls, tlsConfig, err = readLogin(login)
	} else {
		tlsConfig, err = transport.TLSInfo{
			TrustedCAFile: os.Getenv("RAFTEXAMPLE_CACERT"),
			CertFile:      os.Getenv("RAFTEXAMPLE_CLIENT_CERT"),
			KeyFile:       os.Getenv("RAFTEXAMPLE_CLIENT_KEY"),
		}.ClientConfig()
	}
	if err != nil {
		return nil, err
	}
	if list := os.Getenv("RAFTEXAMPLE_URL"); list != "" {
		urls = strings.Split(list, ",")
	}
	user, password, _ := strings.Cut(os.Getenv("RAFTEXAMPLE_USER"), ":")
	return retry(func(context.Context) (*clientv3.Client, error) {
		return clientv3.New(clientv3.Config{
			Endpoints: urls,
			TLS:       tlsConfig,
			Username:  user,
			Password:  password,
			// This also limits the wait for the first renewal of a lease.
			DialTimeout: 15 * time.Second,
			// Without pings, a watch would stay with a dead machine for good.
			DialKeepAliveTime:    10 * time.Second,
			DialKeepAliveTimeout: 3 * time.Second,
		})
	})
}

// isTemporary reports whether a request may succeed if we send it again.
func isTemporary(err error) bool {
	var code codes.Code
	var etcdErr rpctypes.EtcdError
	if errors.As(err, &etcdErr) {
		code = etcdErr.Code()
	} else if s, ok := status.FromError(err); ok {
		code = s.Code()
	}
	return code == codes.Unavailable || code == codes.Unknown || code == codes.DeadlineExceeded ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, rpctypes.ErrCompacted) ||
		errors.Is(err, rpctypes.ErrTooManyRequests)
}

// retry repeats a request until the cluster answers or refuses it. A write that
// has failed may still take effect, even after a later attempt, so the request
// must be safe to apply twice.
func retry[T any](request func(context.Context) (T, error)) (T, error) {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		response, err := request(ctx)
		cancel()
		if !isTemporary(err) {
			return response, err
		}
		log.Print("trying again: ", err)
		time.Sleep(500 * time.Millisecond)
	}
}

// do sends one operation with retry.
func do(client *clientv3.Client, op clientv3.Op) (clientv3.OpResponse, error) {
	return retry(func(ctx context.Context) (clientv3.OpResponse, error) {
		return client.Do(ctx, op)
	})
}

// increment adds one to a counter, exactly once, and returns the new value.
//
// If the response to a swap is lost, we send the same swap again. Its comparison
// then fails if anybody has written the counter, and that may have been our own
// first attempt. To find out, we write a receipt in the same transaction.
func increment(client *clientv3.Client, key string) (int, error) {
	receipt := key + "-receipts/" + rand.Text()
	for {
		read, err := do(client, clientv3.OpGet(key))
		if err != nil {
			return 0, err
		}
		value, revision := 0, int64(0) // A missing key has the revision 0.
		if kvs := read.Get().Kvs; len(kvs) > 0 {
			revision = kvs[0].ModRevision
			if value, err = strconv.Atoi(string(kvs[0].Value)); err != nil {
				return 0, err
			}
		}
		swap, err := retry(func(ctx context.Context) (*clientv3.TxnResponse, error) {
			return client.Txn(ctx).
				If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
				Then(clientv3.OpPut(key, strconv.Itoa(value+1)), clientv3.OpPut(receipt, "")).
				Else(clientv3.OpGet(receipt)).
				Commit()
		})
		if err != nil {
			return 0, err
		}
		if swap.Succeeded || swap.Responses[0].GetResponseRange().Count > 0 {
			_, err = do(client, clientv3.OpDelete(receipt))
			return value + 1, err
		}
	}
}

// withLock waits for a lock, calls work, and releases the lock. If a long outage
// costs us our place in the queue, we join it again.
//
// A process can lose its lock without noticing, for example while it is paused.
// So work gets a comparison that is true only while we hold the lock, and must
// make it the condition of each write.
func withLock(client *clientv3.Client, name string, work func(isHeld clientv3.Cmp) error) error {
	for {
		err := queueOnce(client, name, work)
		if !errors.Is(err, errPlaceLost) {
			return err
		}
		log.Print(err, ", and joining it again")
	}
}

// queueOnce does the work of withLock with one lease. It returns errPlaceLost if
// that lease ends before it is our turn.
func queueOnce(client *clientv3.Client, name string, work func(isHeld clientv3.Cmp) error) error {
	lease, err := retry(func(ctx context.Context) (*clientv3.LeaseGrantResponse, error) {
		return client.Grant(ctx, lockTTL)
	})
	if err != nil {
		return err
	}
	// Revoking the lease releases the lock. If that is refused, the lease has
	// already ended, or will expire.
	defer retry(func(ctx context.Context) (*clientv3.LeaseRevokeResponse, error) {
		return client.Revoke(ctx, lease.ID)
	})

	// The session renews the lease in the background.
	session, err := concurrency.NewSession(client, concurrency.WithLease(lease.ID))
	if err != nil {
		return err
	}
	defer session.Orphan()

	// We wait for as long as the lease lives, and so ignore the timeout of retry.
	mutex := concurrency.NewMutex(session, name)
	_, err = retry(func(context.Context) (any, error) {
		return nil, mutex.Lock(clientv3.WithRequireLeader(session.Ctx()))
	})
	if session.Ctx().Err() != nil || errors.Is(err, concurrency.ErrSessionExpired) ||
		errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return errPlaceLost
	}
	if err != nil {
		return err
	}
	return work(mutex.IsOwner())
}

// runJob stands for your own work under the lock.
func runJob(client *clientv3.Client, isHeld clientv3.Cmp) error {
	for step := 1; step <= 3; step++ {
		time.Sleep(time.Second)
		put := clientv3.OpPut(fmt.Sprint("/app/job/", step), "done")
		write, err := retry(func(ctx context.Context) (*clientv3.TxnResponse, error) {
			return client.Txn(ctx).If(isHeld).Then(put).Commit()
		})
		if err != nil {
			return err
		}
		if !write.Succeeded {
			return errors.New("lost the lock")
		}
		fmt.Println("finished step", step)
	}
	return nil
}

// watch calls show with the value of a key, and again after each change. A
// missing key has an empty value. If we were away for so long that the cluster
// has dropped the changes that we missed, we continue with the current value.
func watch(client *clientv3.Client, key string, show func(value []byte)) error {
	var revision int64 // We have shown all changes up to here. 0 means none.
	for {
		if revision == 0 {
			read, err := do(client, clientv3.OpGet(key))
			if err != nil {
				return err
			}
			var value []byte
			if kvs := read.Get().Kvs; len(kvs) > 0 {
				value = kvs[0].Value
			}
			show(value)
			revision = read.Get().Header.Revision
		}

		// The client resumes at another node if a connection breaks. But a node
		// that is cut off from the others would just stay silent, so we ask it
		// to end the watch when it has no leader.
		ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(context.Background()))
		var err error
		for response := range client.Watch(ctx, key, clientv3.WithRev(revision+1)) {
			err = response.Err()
			for _, event := range response.Events {
				show(event.Kv.Value)
				revision = event.Kv.ModRevision
			}
		}
		cancel()
		if !isTemporary(err) {
			return fmt.Errorf("the watch has ended: %v", err)
		}
		if errors.Is(err, rpctypes.ErrCompacted) {
			revision = 0
		}
		log.Print("watching again: ", err)
		time.Sleep(500 * time.Millisecond)
	}
}

func run() error {
	client, err := connect()
	if err != nil {
		return err
	}
	defer client.Close()

	// A repeated put can overwrite what somebody else has written in between.
	// If that matters, compare and swap, as increment does.
	if _, err := do(client, clientv3.OpPut("/app/greeting", "hello")); err != nil {
		return err
	}
	fmt.Println("wrote the greeting")

	count, err := increment(client, "/app/counter")
	if err != nil {
		return err
	}
	fmt.Println("this is run", count)

	err = withLock(client, "/app/lock", func(isHeld clientv3.Cmp) error {
		fmt.Println("took the lock")
		return runJob(client, isHeld)
	})
	if err != nil {
		return err
	}
	fmt.Println("released the lock")

	return watch(client, "/app/greeting", func(value []byte) {
		fmt.Printf("the greeting is '%s'\n", value)
	})
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}
