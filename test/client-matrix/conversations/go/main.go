// The conversation of the matrix (see ../../README.md), with go-zookeeper.
package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"
)

var (
	home    = os.Getenv("MATRIX_HOME")
	watched = home + "/watched"
	openACL = zk.WorldACL(zk.PermAll)

	conn            *zk.Conn
	sessionID       int64
	changeWhileAway <-chan zk.Event
)

func main() {
	steps := map[string]func(){
		"connect":      connect,
		"watches":      watches,
		"pipeline":     pipeline,
		"large-values": largeValues,
		"multi":        multi,
		"set-watch":    setWatch,
		"reconnection": reconnection,
		"lock":         lock,
		"close":        func() { conn.Close() },
	}

	fmt.Println("ready")
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		steps[input.Text()]()
		fmt.Println("ok", input.Text())
	}
}

func connect() {
	conn = openSession()
	expect(read(home), "home")
}

func watches() {
	_, _, creation, err := conn.ChildrenW(home)
	check(err)
	create(watched, "first")
	expectEvent(creation, zk.EventNodeChildrenChanged, home)

	for round := 0; round < 10; round++ {
		change := watch(watched)
		must(conn.Set(watched, []byte("again"), -1))
		expectEvent(change, zk.EventNodeDataChanged, watched)
	}
}

// All calls of this library block, so goroutines fill the pipeline, each with a node of its own.
func pipeline() {
	concurrently(200, func(number int) {
		value := strconv.Itoa(number)
		expect(read(create(home+"/pipeline-"+value, value)), value)
	})
}

func largeValues() {
	large := strings.Repeat("0123456789", 100_000)
	path := create(home+"/large", large)
	concurrently(3, func(int) { expect(read(path), large) })
}

func multi() {
	path := home + "/multi"
	must(conn.Multi(
		&zk.CreateRequest{Path: path, Data: []byte("created"), Acl: openACL},
		&zk.SetDataRequest{Path: path, Data: []byte("set"), Version: 0},
	))

	_, err := conn.Multi(
		&zk.DeleteRequest{Path: path, Version: -1},
		&zk.CheckVersionRequest{Path: home, Version: 7},
	)
	expect(err, zk.ErrBadVersion)
	expect(read(path), "set")
}

func setWatch() {
	sessionID = conn.SessionID()
	changeWhileAway = watch(watched)
}

func reconnection() {
	expectEvent(changeWhileAway, zk.EventNodeDataChanged, watched)
	expect(read(watched), "changed")
	expect(conn.SessionID(), sessionID)
}

func lock() {
	path := create(home+"/lock", "")
	rival := openSession()
	defer rival.Close()
	held := zk.NewLock(conn, path, openACL)
	check(held.Lock())

	_, _, queued, err := conn.ChildrenW(path)
	check(err)
	acquired := make(chan error, 1)
	go func() { acquired <- zk.NewLock(rival, path, openACL).Lock() }()
	expectEvent(queued, zk.EventNodeChildrenChanged, path)
	expect(len(acquired), 0)

	check(held.Unlock())
	check(<-acquired)
}

func openSession() *zk.Conn {
	dial := net.DialTimeout
	if os.Getenv("MATRIX_TLS") == "yes" {
		dial = dialTLS
	}

	servers := []string{os.Getenv("MATRIX_SERVER")}
	session, _, err := zk.Connect(servers, 30*time.Second, zk.WithDialer(dial))
	check(err)
	return session
}

func dialTLS(network, address string, _ time.Duration) (net.Conn, error) {
	secrets := os.Getenv("MATRIX_SECRETS")
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(must(os.ReadFile(secrets + "/authority.pem")))
	identity := must(tls.LoadX509KeyPair(secrets+"/client.crt", secrets+"/client.key"))

	config := &tls.Config{RootCAs: authorities, Certificates: []tls.Certificate{identity}}
	return tls.Dial(network, address, config)
}

func create(path, value string) string {
	return must(conn.Create(path, []byte(value), 0, openACL))
}

func read(path string) string {
	data, _, err := conn.Get(path)
	check(err)
	return string(data)
}

func watch(path string) <-chan zk.Event {
	_, _, events, err := conn.GetW(path)
	check(err)
	return events
}

func concurrently(count int, work func(number int)) {
	var group sync.WaitGroup
	group.Add(count)
	for number := 0; number < count; number++ {
		go func(number int) {
			defer group.Done()
			work(number)
		}(number)
	}
	group.Wait()
}

func expectEvent(events <-chan zk.Event, kind zk.EventType, path string) {
	event := <-events
	expect(event.Type, kind)
	expect(event.Path, path)
}

func expect(actual, expected any) {
	if actual != expected {
		log.Fatalf("expected %.100s, but got %.100s", fmt.Sprint(expected), fmt.Sprint(actual))
	}
}

func check(err error) {
	expect(err, nil)
}

func must[T any](result T, err error) T {
	check(err)
	return result
}
