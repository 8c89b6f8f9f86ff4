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
	mark, writes    int
	known, expected int
	hasMark         [2048]bool
	events          []event
	keys            map[string][]byte
}

// event concerns either a name or a number.
type event struct {
	time       time.Time
	kind, name string
	number     int
}

func say(words ...any) { fmt.Println(append([]any{time.Now().UnixMicro()}, words...)...) }

func (m *member) NotifyMsg([]byte)                {}
func (m *member) GetBroadcasts(int, int) [][]byte { return nil }

func (m *member) NotifyJoin(*memberlist.Node) {
	m.Lock()
	defer m.Unlock()
	if m.known++; m.known == m.expected {
		m.events = append(m.events, event{time: time.Now(), kind: "knows", number: m.known})
	}
}

func (m *member) NotifyLeave(n *memberlist.Node) {
	m.Lock()
	defer m.Unlock()
	m.events = append(m.events, event{time: time.Now(), kind: "down", name: n.Name})
}

func (m *member) NotifyUpdate(n *memberlist.Node) {
	m.Lock()
	defer m.Unlock()
	if mark := int(n.Meta[0])<<8 | int(n.Meta[1]); !m.hasMark[mark] {
		m.hasMark[mark] = true
		m.events = append(m.events, event{time: time.Now(), kind: "has", number: mark})
	}
}

func (m *member) report() {
	m.Lock()
	defer m.Unlock()
	for _, e := range m.events {
		if e.name == "" {
			e.name = strconv.Itoa(e.number)
		}
		fmt.Println(e.time.UnixMicro(), e.kind, e.name)
	}
	m.events = m.events[:0]
}

func (m *member) NodeMeta(int) []byte {
	m.Lock()
	defer m.Unlock()
	m.writes++
	return []byte{byte(m.mark >> 8), byte(m.mark), byte(m.writes >> 8), byte(m.writes)}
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
	if len(state) > 0 {
		say("holds", len(m.keys))
	}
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
	m := &member{events: make([]event, 0, 2048), keys: map[string][]byte{}}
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
		case "expect":
			m.Lock()
			m.expected, _ = strconv.Atoi(words[1])
			m.Unlock()
		case "report":
			m.report()
		case "set":
			m.Lock()
			m.mark, _ = strconv.Atoi(words[1])
			m.Unlock()
			// UpdateNode blocks until its last retransmission.
			go list.UpdateNode(0)
		case "fill":
			count, _ := strconv.Atoi(words[1])
			m.fill(count)
		}
	}
}
