// Package trialkafka gives tests a simulated Kafka cluster, with faults on demand and a verdict.
package trialkafka

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
)

// Version is the release of Trial that this module belongs to.
const Version = "0.1.7"

// Options describe a new cluster. The zero value means three brokers of the newest Kafka release.
type Options struct {
	Release   string   // The Kafka release, such as "3.9".
	Scenario  string   // The path of a scenario file with the cluster and its topics.
	Arguments []string // Further arguments of `trial serve`.
}

// Cluster is the cluster of one test. On an error, its methods end that test with Fatal, so only the test's goroutine
// may call them. [Cluster.Report] is the exception.
type Cluster struct {
	Brokers    []string // The addresses for the client setting bootstrap.servers.
	ControlURL string   // The address of the control API.

	t     testing.TB
	token string
}

// Start returns a fresh cluster. It starts one, or resets that of `trial test` or `trial serve -- COMMAND`.
// When the test ends, it fails unless the verdict is ok, and a cluster that was started is stopped.
func Start(t testing.TB, options Options) *Cluster {
	t.Helper()
	joined := os.Getenv("TRIAL_CONTROL") != ""
	open := startServer
	if joined {
		open = joinServer
	}
	server, err := open(options.serveArguments())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.release)
	c := &Cluster{
		Brokers:    strings.Split(server.bootstrapServers, ","),
		ControlURL: server.controlURL,
		t:          t,
		token:      os.Getenv("TRIAL_TOKEN"),
	}
	if joined {
		c.Reset()
	}
	t.Cleanup(func() {
		t.Helper()
		if !t.Failed() && !t.Skipped() {
			c.Check()
		}
	})
	return c
}

// Steps executes a JSON list of scenario steps, and returns when they are done.
func (c *Cluster) Steps(steps string) {
	c.t.Helper()
	var done struct{ Warnings []string }
	c.must(c.call(http.MethodPost, "/steps", []byte(steps), &done))
	for _, warning := range done.Warnings {
		c.t.Log("warning:", warning)
	}
}

// Report adds the ids of records that the application saw acknowledged, or has processed.
// Any goroutine may call it while the test runs: an error fails the test, but does not end it.
func (c *Cluster) Report(report Report) {
	c.t.Helper()
	body, err := json.Marshal(report)
	if err == nil {
		err = c.call(http.MethodPost, "/report", body, &struct{}{})
	}
	if err != nil {
		c.t.Error(err)
	}
}

// State returns the brokers, partitions and groups.
func (c *Cluster) State() State {
	c.t.Helper()
	var state State
	c.must(c.call(http.MethodGet, "/state", nil, &state))
	return state
}

// Verdict returns the verdict so far, whether it is ok or not.
func (c *Cluster) Verdict() Verdict {
	c.t.Helper()
	var verdict Verdict
	c.must(c.call(http.MethodGet, "/verdict", nil, &verdict))
	return verdict
}

// Check ends the test with the verdict's text, unless the verdict is ok.
func (c *Cluster) Check() {
	c.t.Helper()
	if verdict := c.Verdict(); !verdict.OK {
		c.t.Fatal(strings.Join(verdict.Summary, "\n"))
	}
}

// Reset replaces the cluster with a fresh one at the same addresses.
func (c *Cluster) Reset() {
	c.t.Helper()
	c.must(c.call(http.MethodPost, "/reset", []byte("{}"), &struct{}{}))
}

func (c *Cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// client uses no proxy, and leaves no goroutines behind. It has no timeout, because steps have their own time limits.
var client = &http.Client{Transport: &http.Transport{Proxy: nil, DisableKeepAlives: true}}

// call sends a request to the control API, and decodes the response into result.
func (c *Cluster) call(method, path string, body []byte, result any) error {
	request, err := http.NewRequest(method, c.ControlURL+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		request.Header.Set("Authorization", "Bearer "+c.token)
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		return json.NewDecoder(response.Body).Decode(result)
	}
	var refusal struct{ Error string }
	if err := json.NewDecoder(response.Body).Decode(&refusal); err != nil {
		return fmt.Errorf("%s: %s: %w", request.URL, response.Status, err)
	}
	return errors.New(refusal.Error)
}
