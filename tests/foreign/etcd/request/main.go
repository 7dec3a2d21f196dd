// Request reads or writes a key with Go's own HTTP client. The key is given by its parts between slashes, without escapes.
//
//	request BASE-URL METHOD VALUE PART...
//
// It prints the value of the key, and exits with 1 if the status is not 2xx.
package main

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
)

func main() {
	target := os.Args[1]
	for _, part := range os.Args[4:] {
		target += "/" + url.PathEscape(part)
	}
	request, err := http.NewRequest(os.Args[2], target, strings.NewReader(os.Args[3]))
	if err != nil {
		panic(err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		panic(err)
	}
	body, err := io.ReadAll(response.Body)
	if err != nil {
		panic(err)
	}
	fmt.Print(string(body))
	if response.StatusCode/100 != 2 {
		os.Exit(1)
	}
}
