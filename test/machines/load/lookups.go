// Resolves its arguments again and again with Go's own resolver. See load.ts for the output.
package main

import (
	"fmt"
	"net"
	"os"
	"time"
)

func main() {
	for ; ; time.Sleep(100 * time.Millisecond) {
		for _, name := range os.Args[1:] {
			if _, err := net.LookupHost(name); err != nil {
				fmt.Println(name, err)
			} else {
				fmt.Println(name, "ok")
			}
		}
	}
}
