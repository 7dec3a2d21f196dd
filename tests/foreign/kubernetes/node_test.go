// Package kubernetes tests a node as the store of a Kubernetes API server. It runs the tests that
// k8s.io/apiserver exports for its storage layer, on the unchanged storage layer, with a node of this
// program below it.
//
// store_test.go tests the storage layer itself, cache_test.go tests the watch cache above it, which
// answers most lists and watches of an API server.
package kubernetes

import (
	"bufio"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	kubeclient "go.etcd.io/etcd/client/v3/kubernetes"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
)

// freeURL returns a URL with a port that no process uses.
func freeURL(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return "http://" + l.Addr().String()
}

// startNode starts a cluster of one node, which ends with the test. It returns the API server's client for the node,
// which counts its requests.
func startNode(t *testing.T) *kubeclient.Client {
	t.Helper()
	url, peer := freeURL(t), freeURL(t)
	cmd := exec.Command(os.Getenv("TEST_BINARY"), "etcd", "--name=n1",
		"--data-dir="+t.TempDir(), "--initial-cluster=n1="+peer,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer,
		"--listen-client-urls="+url, "--advertise-client-urls="+url,
		"--watch-progress-notify-interval=1s")
	log, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	waitUntilReady(t, log)

	client, err := kubeclient.New(clientv3.Config{
		Endpoints:   []string{url},
		DialTimeout: 10 * time.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	lists := storagetesting.NewKubernetesRecorder(client.Kubernetes)
	client.KV = storagetesting.NewKVRecorder(client.KV, lists)
	client.Kubernetes = lists
	return client
}

// waitUntilReady reads a node's log up to the line that reports that it serves clients, and discards the lines after
// it.
func waitUntilReady(t *testing.T, log io.Reader) {
	t.Helper()
	var lines []string
	for in := bufio.NewScanner(log); in.Scan(); {
		lines = append(lines, in.Text())
		if strings.Contains(in.Text(), "ready to serve client requests") {
			go func() { _, _ = io.Copy(io.Discard, log) }()
			return
		}
	}
	t.Fatalf("the node has ended:\n%s", strings.Join(lines, "\n"))
}
