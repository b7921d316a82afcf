package trialkafka

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// failingOutput runs body as the current test of another process, which must fail, and returns that process's output.
func failingOutput(t *testing.T, body func(t *testing.T)) string {
	t.Helper()
	if os.Getenv("FAILING_TEST") == t.Name() {
		t.Run("body", body)
		t.SkipNow()
	}
	command := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	command.Env = append(os.Environ(), "FAILING_TEST="+t.Name())
	output, err := command.CombinedOutput()
	if err == nil {
		t.Fatalf("the test passed:\n%s", output)
	}
	return string(output)
}

func TestOptionsDescribeTheCluster(t *testing.T) {
	state := Start(t, Options{Release: "3.9.1", Arguments: []string{"--brokers", "4"}}).State()
	if len(state.Brokers) != 4 || state.Brokers[0].Release != "3.9.1" {
		t.Errorf("brokers = %+v, want four of 3.9.1", state.Brokers)
	}
}

func TestFailuresNameTheirCause(t *testing.T) {
	for want, body := range map[string]func(t *testing.T){
		"reported as acknowledged": func(t *testing.T) {
			Start(t, Options{}).Report(Report{Acknowledged: []string{"order-1"}})
		},
		"did you mean `kill`":          func(t *testing.T) { Start(t, Options{}).Steps(`[{"kil": "broker-0"}]`) },
		"no Kafka release called `99`": func(t *testing.T) { Start(t, Options{Release: "99"}) },
		"binary is missing": func(t *testing.T) {
			t.Setenv("TRIAL", "")
			t.Setenv("PATH", t.TempDir())
			Start(t, Options{})
		},
		"no effect on a joined cluster": func(t *testing.T) {
			startOuter(t)
			Start(t, Options{Release: "3.9"})
		},
		"cluster is in use": func(t *testing.T) {
			startOuter(t)
			Start(t, Options{})
			Start(t, Options{})
		},
	} {
		t.Run(want, func(t *testing.T) {
			if output := failingOutput(t, body); !strings.Contains(output, want) {
				t.Errorf("the output lacks %q:\n%s", want, output)
			}
		})
	}
}

// startOuter starts a cluster that later calls of Start join.
func startOuter(t *testing.T) *Cluster {
	t.Setenv("TRIAL_TOKEN", "secret")
	outer := Start(t, Options{})
	t.Setenv("TRIAL_CONTROL", outer.ControlURL)
	t.Setenv("BOOTSTRAP_SERVERS", strings.Join(outer.Brokers, ","))
	return outer
}

func TestJoinsAndResets(t *testing.T) {
	outer := startOuter(t)
	outer.Report(Report{Acknowledged: []string{"forgotten in the reset"}})
	t.Setenv("TRIAL_IGNORE_OPTIONS", "1")
	Start(t, Options{Release: "3.9"}).Steps(`[{"create_topic": {"topic": "orders"}}]`)
	if topics := outer.State().Topics; len(topics["orders"]) != 1 {
		t.Errorf("topics = %+v, want orders with one partition", topics)
	}
}

func TestAnotherProcessCannotJoinDuringATest(t *testing.T) {
	if os.Getenv("FAILING_TEST") == "" {
		startOuter(t)
		Start(t, Options{})
	}
	output := failingOutput(t, func(t *testing.T) { Start(t, Options{}) })
	if want := fmt.Sprintf("in use by a test in process %d", os.Getpid()); !strings.Contains(output, want) {
		t.Errorf("the output lacks %q:\n%s", want, output)
	}
}

func TestJoinsAfterAnotherProcessWasKilled(t *testing.T) {
	if os.Getenv("FAILING_TEST") == "" {
		startOuter(t)
	}
	failingOutput(t, func(t *testing.T) {
		Start(t, Options{}).Steps(`[{"create_topic": {"topic": "orders"}}]`)
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	})
	if topics := Start(t, Options{}).State().Topics; len(topics) != 0 {
		t.Errorf("topics = %+v, want none", topics)
	}
}

func TestSkipsTwisted(t *testing.T) {
	binary, err := findBinary()
	if err != nil {
		t.Fatal(err)
	}
	twisted, installed := t.TempDir(), t.TempDir()
	script := []byte("#!/bin/sh\necho Twisted version: 25.5.0\n")
	if err := os.WriteFile(filepath.Join(twisted, "trial"), script, 0o700); err != nil {
		t.Fatal(err)
	}
	want := filepath.Join(installed, "trial")
	if err := os.Symlink(binary, want); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TRIAL", "")
	t.Setenv("PATH", twisted+":"+installed)
	if got, err := findBinary(); got != want {
		t.Errorf("findBinary() = %q, %v, want %q", got, err, want)
	}
}

func TestServerEndsWhenItsOwnerIsKilled(t *testing.T) {
	output := failingOutput(t, func(t *testing.T) {
		fmt.Print(Start(t, Options{}).ControlURL)
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	})
	address, started := strings.CutPrefix(output, "http://")
	if !started {
		t.Fatal(output)
	}
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		connection, err := net.Dial("tcp", address)
		if err != nil {
			return
		}
		connection.Close()
	}
	t.Error("the server still runs")
}
