// Answers each connection with text that varies between runs on Linux.
package main

import (
	"fmt"
	"math/rand"
	"net"
	"runtime"
	"time"
)

func main() {
	server, _ := net.Listen("tcp", ":7000")
	for {
		connection, _ := server.Accept()
		order := make(chan int)
		for key := range map[int]bool{1: true, 2: true, 3: true} {
			go func(key int) { order <- key }(key)
		}
		runtime.GC()
		fmt.Fprint(connection, rand.Int(), time.Now(), order, <-order, <-order, <-order)
		connection.Close()
	}
}
