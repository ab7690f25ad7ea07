// A holder for sharing_test.py. Argument: HOST:PORT.
package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/samuel/go-zookeeper/zk"
)

func main() {
	client, _, err := zk.Connect([]string{os.Args[1]}, 30*time.Second)
	if err != nil {
		panic(err)
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		lock := zk.NewLock(client, strings.Fields(input.Text())[0], zk.WorldACL(zk.PermAll))
		if lock.Lock() == nil {
			fmt.Println("holds")
		} else {
			fmt.Println("fails")
		}
		input.Scan()
		lock.Unlock()
	}
}
