// A client of the case partial-faults: one long-lived clientv3 with default settings.
//
// Usage: client TIMEOUT VALUE_BYTES ENDPOINT...
//
// The input lines "put KEY" and "get KEY" each start a call at once. When the call ends, the program prints "put" or
// "get", and the error if there is one. After the input line "lease", the program keeps one lease alive. It prints
// "lease" for each grant, and "lease" with an error for each loss. It exits when its input is closed and all puts and
// gets have ended.
package main

import (
	"bufio"
	"context"
	"errors"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	leaseTTLSeconds = 15
	grantRetryDelay = time.Second
)

// A Logger keeps concurrent lines apart.
var results = log.New(os.Stdout, "", 0)

func main() {
	timeout, err := time.ParseDuration(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	valueBytes, err := strconv.Atoi(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[3:]})
	if err != nil {
		log.Fatal(err)
	}
	value := strings.Repeat("v", valueBytes)
	var calls sync.WaitGroup
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		kind, key, _ := strings.Cut(lines.Text(), " ")
		var operation clientv3.Op
		switch kind {
		case "put":
			operation = clientv3.OpPut(key, value)
		case "get":
			operation = clientv3.OpGet(key)
		case "lease":
			go holdLease(client, timeout)
			continue
		default:
			log.Fatalf("unknown input line %q", lines.Text())
		}
		calls.Add(1)
		go func() {
			defer calls.Done()
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			defer cancel()
			_, err := client.Do(ctx, operation)
			report(kind, err)
		}()
	}
	calls.Wait()
}

// holdLease keeps a lease alive, and requests a new lease after each loss.
func holdLease(client *clientv3.Client, timeout time.Duration) {
	for ; ; time.Sleep(grantRetryDelay) {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		lease, err := client.Grant(ctx, leaseTTLSeconds)
		cancel()
		if err != nil {
			log.Print("cannot get a lease: ", err)
			continue
		}
		report("lease", nil)
		renewals, err := client.KeepAlive(context.Background(), lease.ID)
		if err == nil {
			for range renewals {
			}
			err = errors.New("the lease has expired, or was not renewed in time")
		}
		report("lease", err)
	}
}

func report(kind string, err error) {
	if err != nil {
		results.Printf("%s %q", kind, err.Error())
		return
	}
	results.Print(kind)
}
