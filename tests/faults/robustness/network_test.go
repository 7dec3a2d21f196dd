package main

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"
)

// Parallel runs use the same ports by default, so one must wait for the other.
func TestListenWaitsForAnotherRun(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	port := other.Addr().(*net.TCPAddr).Port
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := listen(ended, port); !errors.Is(err, errNotJudged) {
		t.Errorf("a port that another program keeps: %v", err)
	}
	go func() {
		time.Sleep(50 * time.Millisecond)
		other.Close()
	}()
	own, err := listen(context.Background(), port)
	if err != nil {
		t.Fatal(err)
	}
	own.Close()
}
