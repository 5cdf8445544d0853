// A register replicated with CASPaxos. Every node is a proposer and an acceptor.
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

type message struct {
	Kind               string
	Ballot, Value, Old int
}

type server struct {
	mu                        sync.Mutex
	id, highest               int
	Promised, Accepted, Value int
}

func (s *server) handle(m message) message {
	if m.Kind != "prepare" && m.Kind != "accept" {
		return s.propose(m)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// A ballot is promised only once, so a restarted proposer cannot win it again.
	if m.Ballot < s.Promised || m.Kind == "prepare" && m.Ballot == s.Promised {
		return message{Kind: "rejected", Ballot: s.Promised}
	}
	if m.Kind == "prepare" || bug != "accept-keeps-promise" {
		s.Promised = m.Ballot
	}
	if m.Kind == "accept" {
		s.Accepted, s.Value = m.Ballot, m.Value
	}
	if m.Kind == "accept" || bug != "volatile-promise" {
		save(s)
	}
	return message{Kind: "ok", Ballot: s.Accepted, Value: s.Value}
}

// quorum returns the reply with the highest ballot, and whether a majority agreed.
func quorum(m message) (best message, ok bool) {
	replies := make(chan message, len(nodes))
	for _, node := range nodes {
		go func(node string) {
			reply, _ := call(node, m, 500*time.Millisecond)
			replies <- reply
		}(node)
	}
	votes, rejected := 0, 0
	for range nodes {
		reply := <-replies
		if reply.Kind != "ok" {
			rejected = max(rejected, reply.Ballot)
			continue
		}
		if reply.Ballot > best.Ballot {
			best = reply
		}
		if votes++; votes > len(nodes)/2 {
			return best, true
		}
	}
	return message{Ballot: rejected}, false
}

func (s *server) propose(m message) message {
	outcome, seen := "fail", 0
	for attempt := 0; attempt < 3; attempt++ {
		time.Sleep(time.Duration(attempt*rand.Intn(50)) * time.Millisecond)
		s.mu.Lock()
		ballot := (max(s.highest, s.Promised, seen)/10+1)*10 + s.id
		s.highest = ballot
		s.mu.Unlock()
		current, ok := quorum(message{Kind: "prepare", Ballot: ballot})
		if seen = current.Ballot; !ok {
			continue
		}
		result := message{Kind: "ok", Value: current.Value}
		if m.Kind == "cas" && current.Value != m.Old {
			result.Kind = "fail"
		} else if m.Kind != "read" {
			result.Value = m.Value
		}
		if _, ok = quorum(message{Kind: "accept", Ballot: ballot, Value: result.Value}); ok {
			return result
		}
		if outcome = "info"; bug != "retry-after-accept" {
			break // Another proposer may still complete this update.
		}
	}
	return message{Kind: outcome}
}

func client(id int) {
	out, last := json.NewEncoder(os.Stdout), 0
	for next := id; ; next += 10 {
		time.Sleep(time.Duration(100+rand.Intn(400)) * time.Millisecond)
		f := []string{"read", "read", "write", "cas"}[rand.Intn(4)]
		value := map[string]any{"write": next, "cas": []int{last, next}}[f]
		must(out.Encode(map[string]any{"type": "invoke", "f": f, "value": value}))
		reply, err := call(nodes[rand.Intn(len(nodes))], message{Kind: f, Value: next, Old: last}, 2*time.Second)
		if err != nil {
			reply.Kind = "info"
		} else if last = reply.Value; f == "read" && reply.Kind == "ok" {
			value = last
		}
		must(out.Encode(map[string]any{"type": reply.Kind, "f": f, "value": value}))
	}
}

func main() {
	id, err := strconv.Atoi(os.Args[2])
	must(err)
	if os.Args[1] == "client" {
		client(id)
	} else {
		s := &server{id: id}
		load(s)
		serve(s.handle)
	}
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
