// Connects etcd's own client to all members, opens a watch, and prints "ready". After a line on its standard input, it
// writes a key, and prints "write" when that has succeeded and "watch" when the watch has delivered it.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// The client waits forever for a silent member, unless a request has a timeout. The retry goes to the next member.
const requestTimeout = 200 * time.Millisecond

func connect() *clientv3.Client {
	files := transport.TLSInfo{
		TrustedCAFile: os.Getenv("ETCDCTL_CACERT"),
		CertFile:      os.Getenv("ETCDCTL_CERT"),
		KeyFile:       os.Getenv("ETCDCTL_KEY"),
	}
	tls, err := files.ClientConfig()
	if err != nil {
		log.Fatal(err)
	}
	client, err := clientv3.New(clientv3.Config{
		Endpoints: strings.Split(os.Getenv("ETCDCTL_ENDPOINTS"), ","),
		TLS:       tls,
		// Only a keepalive moves a watch away from a silent member, and gRPC allows no shorter interval.
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: requestTimeout,
		Logger:               zap.NewNop(),
	})
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func put(client *clientv3.Client, key string) {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		_, err := client.Put(ctx, key, "value")
		cancel()
		if err == nil {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// Returns after the first change of the key. A member without a leader cancels the watch, which is then resumed.
func watch(client *clientv3.Client, key string, revision int64) {
	for {
		ctx := clientv3.WithRequireLeader(context.Background())
		for response := range client.Watch(ctx, key, clientv3.WithRev(revision)) {
			if len(response.Events) > 0 {
				return
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func main() {
	client := connect()
	// The connections to all members are open after this, so the watch can be on any of them.
	for range 10 {
		put(client, "key")
	}
	current, err := client.Get(context.Background(), "key")
	if err != nil {
		log.Fatal(err)
	}
	key := fmt.Sprint("watched-", current.Header.Revision)
	go func() {
		watch(client, key, current.Header.Revision+1)
		fmt.Println("watch")
	}()
	time.Sleep(50 * time.Millisecond)
	fmt.Println("ready")
	input := bufio.NewScanner(os.Stdin)
	for input.Scan() {
		put(client, key)
		fmt.Println("write")
	}
}
