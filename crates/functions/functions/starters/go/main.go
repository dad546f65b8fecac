// Greets the name in the input. Every call is a fresh run from standard input to standard output.
//
// To read a secret:
//
//	key := os.Getenv("API_KEY")
//
// A WASI command cannot make HTTP requests. For those, use JavaScript, Python or a container.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

func run() error {
	input, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	name := strings.TrimSpace(string(input))
	if name == "" {
		return errors.New("the input is empty; send a name")
	}
	_, err = fmt.Printf("Hello, %s!", name)
	return err
}

func main() {
	if err := run(); err != nil {
		// With an exit code other than 0, the end of standard error is the call's error message.
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
