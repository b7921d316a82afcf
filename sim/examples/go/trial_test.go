// This file starts `trial serve` for the tests of a package. Copy it into your project.

package example

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// The addresses that `trial serve` printed. They stay the same after a reset.
var (
	bootstrapServers []string
	controlURL       string
)

// verdict holds the fields of GET /verdict that the tests use.
type verdict struct {
	OK      bool
	Summary []string
	Records struct {
		Acknowledged int
		Lost         []struct{ Offset int64 }
	}
}

func TestMain(m *testing.M) {
	server := exec.Command(cmp.Or(os.Getenv("TRIAL"), "trial"), "serve")
	server.Stderr = os.Stderr
	stdout, err := server.StdoutPipe()
	if err != nil {
		log.Fatal(err)
	}
	if err := server.Start(); err != nil {
		log.Fatal(err)
	}
	defer server.Wait()
	defer server.Process.Kill()

	var brokers string
	_, err = fmt.Fscanf(bufio.NewReader(stdout), "bootstrap.servers=%s\ncontrol=%s\n", &brokers, &controlURL)
	if err != nil {
		log.Panicf("trial serve did not print its addresses: %v", err)
	}
	bootstrapServers = strings.Split(brokers, ",")
	m.Run()
}

// resetCluster replaces the cluster with an empty one.
func resetCluster(t *testing.T) {
	t.Helper()
	call(t, http.MethodPost, "/reset", "{}")
}

// runSteps executes a JSON list of scenario steps, and returns when they are done.
func runSteps(t *testing.T, steps string) {
	t.Helper()
	call(t, http.MethodPost, "/steps", steps)
}

// getVerdict returns the verdict on the run so far.
func getVerdict(t *testing.T) verdict {
	t.Helper()
	var v verdict
	if err := json.Unmarshal(call(t, http.MethodGet, "/verdict", ""), &v); err != nil {
		t.Fatal(err)
	}
	return v
}

// call sends a request to the control API, and fails the test unless the status is 200.
func call(t *testing.T, method, path, body string) []byte {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, controlURL+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := (&http.Client{Timeout: time.Minute}).Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	if response.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: %s: %s", method, path, response.Status, text)
	}
	return text
}
