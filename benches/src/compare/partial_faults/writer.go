// The client of the case partial-faults: one long-lived clientv3 with default settings that knows all members.
//
// Usage: writer TIMEOUT ENDPOINT...
//
// Each input line is a key, and starts a put at once. When the put ends, the program prints the key, and the error if
// there is one. It exits when its input is closed and all puts have ended.
package main

import (
	"bufio"
	"context"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const valueBytes = 256

func main() {
	timeout, err := time.ParseDuration(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[2:]})
	if err != nil {
		log.Fatal(err)
	}
	results := log.New(os.Stdout, "", 0) // a Logger keeps concurrent lines apart
	var puts sync.WaitGroup
	for keys := bufio.NewScanner(os.Stdin); keys.Scan(); {
		puts.Add(1)
		go func(key string) {
			defer puts.Done()
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			defer cancel()
			if _, err := client.Put(ctx, key, strings.Repeat("v", valueBytes)); err != nil {
				results.Printf("%s %q", key, err.Error())
				return
			}
			results.Print(key)
		}(keys.Text())
	}
	puts.Wait()
}
