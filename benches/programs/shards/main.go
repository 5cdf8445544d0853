// A key-value store whose shards migrate between nodes. Each shard holds one key.
package main

import (
	"encoding/json"
	"log"
	"math/rand"
	"net"
	"os"
	"strconv"
	"sync"
	"time"
)

var bug = os.Getenv("BUG")
var nodes = []string{"n1", "n2", "n3"}

const shardCount = 2

type message struct {
	Kind       string
	Key, Epoch int
	Value      *int
}

type shard struct {
	Owned  bool
	Epoch  int    // The number of migrations.
	Target string // The receiver of an unacknowledged migration.
	Value  *int
}

type server struct {
	mu     sync.Mutex
	Shards [shardCount]shard
}

func (s *server) get(key int) shard {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Shards[key]
}

func (s *server) handle(m message) message {
	if m.Kind != "install" && !s.get(m.Key).Owned {
		return message{Kind: "moved"}
	}
	log.Println(m.Kind, "shard", m.Key)
	s.mu.Lock()
	defer s.mu.Unlock()
	current := &s.Shards[m.Key]
	switch {
	case m.Kind == "install":
		duplicate := m.Epoch <= current.Epoch
		if bug == "duplicate-install" {
			duplicate = current.Owned
		}
		if !duplicate {
			*current = shard{Owned: true, Epoch: m.Epoch, Value: m.Value}
			save(s)
		}
	case !current.Owned && bug != "stale-owner-check":
		return message{Kind: "moved"}
	case m.Kind == "write":
		current.Value = m.Value
		save(s)
	}
	return message{Kind: "ok", Value: current.Value}
}

// rebalance periodically gives a shard to another node, or retries its migration.
func (s *server) rebalance(id, key int) {
	for {
		time.Sleep(time.Duration(500+rand.Intn(1000)) * time.Millisecond)
		s.mu.Lock()
		current := &s.Shards[key]
		if current.Owned {
			current.Owned, current.Target = false, nodes[(id+rand.Intn(len(nodes)-1))%len(nodes)]
			current.Epoch++
			save(s)
		}
		sent := *current
		s.mu.Unlock()
		if sent.Target == "" {
			continue
		}
		_, err := call(sent.Target, message{"install", key, sent.Epoch, sent.Value}, time.Second)
		s.mu.Lock()
		// The shard may have come back during the call.
		if *current == sent && (err == nil || bug == "rollback-on-error") {
			current.Owned, current.Target = err != nil, ""
			save(s)
		}
		s.mu.Unlock()
	}
}

func client(id int) {
	out := json.NewEncoder(os.Stdout)
	var owner [shardCount]int
	for next := id; ; next += 10 {
		time.Sleep(time.Duration(100+rand.Intn(400)) * time.Millisecond)
		m := message{Kind: "read", Key: rand.Intn(shardCount)}
		if rand.Intn(2) == 0 {
			m.Kind, m.Value = "write", &next
		}
		must(out.Encode(map[string]any{"type": "invoke", "f": m.Kind, "key": m.Key, "value": m.Value}))
		outcome := "fail"
		for attempt := 0; attempt < len(nodes) && outcome == "fail"; attempt++ {
			reply, err := call(nodes[owner[m.Key]], m, 2*time.Second)
			if err != nil {
				outcome = "info"
			} else if reply.Kind == "ok" {
				outcome, m.Value = "ok", reply.Value
				break
			}
			owner[m.Key] = (owner[m.Key] + 1) % len(nodes)
		}
		must(out.Encode(map[string]any{"type": outcome, "f": m.Kind, "key": m.Key, "value": m.Value}))
	}
}

func main() {
	id, err := strconv.Atoi(os.Args[2])
	must(err)
	if os.Args[1] == "client" {
		client(id)
		return
	}
	s := &server{}
	for key := range s.Shards {
		s.Shards[key].Owned = key%len(nodes) == id-1
	}
	load(s)
	for key := 0; key < shardCount; key++ {
		go s.rebalance(id, key)
	}
	serve(s.handle)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// save replaces the state file atomically and durably.
func save(state any) {
	file, err := os.Create("state.tmp")
	must(err)
	must(json.NewEncoder(file).Encode(state))
	must(file.Sync())
	must(file.Close())
	must(os.Rename("state.tmp", "state.json"))
	dir, err := os.Open(".")
	must(err)
	must(dir.Sync())
	must(dir.Close())
}

// load reads the state file, if there is one.
func load(state any) {
	if data, err := os.ReadFile("state.json"); !os.IsNotExist(err) {
		must(err)
		must(json.Unmarshal(data, state))
	}
}

// call sends one request on a new connection.
func call(node string, request message, timeout time.Duration) (reply message, err error) {
	conn, err := net.DialTimeout("tcp", node+":7000", timeout)
	if err != nil {
		return reply, err
	}
	defer conn.Close()
	must(conn.SetDeadline(time.Now().Add(timeout)))
	if err = json.NewEncoder(conn).Encode(request); err == nil {
		err = json.NewDecoder(conn).Decode(&reply)
	}
	return reply, err
}

func serve(handle func(message) message) {
	listener, err := net.Listen("tcp", "0.0.0.0:7000")
	must(err)
	for {
		conn, err := listener.Accept()
		must(err)
		go func() {
			defer conn.Close()
			var request message
			if json.NewDecoder(conn).Decode(&request) == nil {
				_ = json.NewEncoder(conn).Encode(handle(request)) // The caller may be gone.
			}
		}()
	}
}
