// One memberlist member of `eval peers`. PeerMember.swift describes its commands and events.
package main

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// member publishes its value as metadata, and its keys in the state exchange of a join.
type member struct {
	sync.Mutex
	mark   string
	writes int
	seen   map[string]bool
	keys   map[string][]byte
}

func say(words ...any) { fmt.Println(append([]any{time.Now().UnixMicro()}, words...)...) }

func (m *member) NotifyMsg([]byte)                {}
func (m *member) GetBroadcasts(int, int) [][]byte { return nil }
func (m *member) NotifyJoin(n *memberlist.Node)   { say("joined", n.Name) }
func (m *member) NotifyLeave(n *memberlist.Node)  { say("down", n.Name) }

// memberlist never calls NotifyUpdate concurrently.
func (m *member) NotifyUpdate(n *memberlist.Node) {
	if mark, _, _ := strings.Cut(string(n.Meta), " "); !m.seen[mark] {
		m.seen[mark] = true
		say("has", mark)
	}
}

func (m *member) NodeMeta(int) []byte {
	m.Lock()
	defer m.Unlock()
	m.writes++
	return []byte(fmt.Sprint(m.mark, " ", m.writes))
}

func (m *member) LocalState(bool) []byte {
	m.Lock()
	defer m.Unlock()
	var state bytes.Buffer
	for key, value := range m.keys {
		state.Write([]byte{byte(len(key)), byte(len(value))})
		state.WriteString(key)
		state.Write(value)
	}
	return state.Bytes()
}

func (m *member) MergeRemoteState(state []byte, _ bool) {
	m.Lock()
	defer m.Unlock()
	for rest := bytes.NewBuffer(state); rest.Len() > 0; {
		sizes := rest.Next(2)
		key := string(rest.Next(int(sizes[0])))
		m.keys[key] = rest.Next(int(sizes[1]))
	}
	say("holds", len(m.keys))
}

func (m *member) fill(count int) {
	m.Lock()
	defer m.Unlock()
	for number := 1; number <= count; number++ {
		value := make([]byte, 100)
		rand.Read(value)
		m.keys[fmt.Sprint("key-", number)] = value
	}
	say("holds", len(m.keys))
}

func main() {
	m := &member{mark: "0", seen: map[string]bool{}, keys: map[string][]byte{}}
	config := memberlist.DefaultLANConfig()
	config.Name, config.BindAddr, config.BindPort = os.Args[1], "127.0.0.1", 0
	config.Delegate, config.Events, config.LogOutput = m, m, io.Discard
	list, err := memberlist.Create(config)
	if err != nil {
		panic(err)
	}
	say("ready", config.Name, list.LocalNode().Address())
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		switch words := strings.Fields(input.Text()); words[0] {
		case "join", "fetch":
			if _, err := list.Join(words[1:2]); err != nil {
				say("failed", err)
			}
		case "set":
			m.Lock()
			m.mark = words[1]
			m.Unlock()
			// UpdateNode blocks until its last retransmission.
			go list.UpdateNode(0)
		case "fill":
			count, _ := strconv.Atoi(words[1])
			m.fill(count)
		}
	}
}
