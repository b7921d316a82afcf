package trialkafka

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

const stopTimeout = 10 * time.Second

// server is a running Trial that one test uses until it calls release.
type server struct {
	bootstrapServers string
	controlURL       string
	release          func()
}

func (o Options) serveArguments() []string {
	var arguments []string
	if o.Scenario != "" {
		arguments = append(arguments, o.Scenario)
	}
	if o.Release != "" {
		arguments = append(arguments, "--era="+o.Release)
	}
	return append(arguments, o.Arguments...)
}

// joinedCluster is locked while a test uses the joined cluster, which another test would reset.
var joinedCluster sync.Mutex

func joinServer(arguments []string) (*server, error) {
	bootstrapServers := os.Getenv("BOOTSTRAP_SERVERS")
	if bootstrapServers == "" {
		return nil, errors.New("TRIAL_CONTROL is set, but BOOTSTRAP_SERVERS is not")
	}
	// A warning would be lost, because `trial test` hides the output of a command that passes.
	if len(arguments) > 0 && os.Getenv("TRIAL_IGNORE_OPTIONS") != "1" {
		return nil, fmt.Errorf("the options `%s` have no effect on a joined cluster: "+
			"pass them to `trial test` or `trial serve`, and set TRIAL_IGNORE_OPTIONS=1", strings.Join(arguments, " "))
	}
	if !joinedCluster.TryLock() {
		return nil, errors.New("the joined cluster is in use: call Start once in a test, and pass -parallel 1")
	}
	controlURL := os.Getenv("TRIAL_CONTROL")
	release, err := claim(controlURL)
	if err != nil {
		joinedCluster.Unlock()
		return nil, err
	}
	return &server{bootstrapServers, controlURL, func() {
		release()
		joinedCluster.Unlock()
	}}, nil
}

func startServer(arguments []string) (*server, error) {
	binary, err := findBinary()
	if err != nil {
		return nil, err
	}
	// `trial test` has this default, and reports must work under both commands.
	if !slices.ContainsFunc(arguments, func(a string) bool { return strings.HasPrefix(a, "--record-id") }) {
		arguments = slices.Insert(arguments, 0, "--record-id=key")
	}
	// The server ends with `cat`, whose input closes when this process ends, even by SIGKILL.
	command := exec.Command(binary, slices.Concat([]string{"serve"}, arguments, []string{"--", "cat"})...)
	stdin, err := command.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	command.Stderr = command.Stdout
	if err := command.Start(); err != nil {
		return nil, fmt.Errorf("cannot run %s: %w; set TRIAL to the Trial binary's path", binary, err)
	}
	running, cancel := context.WithCancel(context.Background())
	s := &server{release: func() {
		cancel()
		_ = stdin.Close()
		// The server gets time to finish the file of --record. Its exit code only repeats the verdict.
		timer := time.AfterFunc(stopTimeout, func() { _ = command.Process.Kill() })
		defer timer.Stop()
		_ = command.Wait()
	}}
	output := bufio.NewReader(stdout)
	if err := s.readAddresses(output); err != nil {
		s.release()
		return nil, err
	}
	go forward(running, output)
	return s, nil
}

// readAddresses waits for the server's addresses. Other lines are warnings, or say why the server did not start.
func (s *server) readAddresses(output *bufio.Reader) error {
	var messages strings.Builder
	for s.controlURL == "" {
		line, err := output.ReadString('\n')
		if err != nil {
			return fmt.Errorf("trial serve did not start:\n%s%s", &messages, line)
		}
		switch name, address, _ := strings.Cut(strings.TrimSpace(line), "="); name {
		case "bootstrap.servers":
			s.bootstrapServers = address
		case "control":
			s.controlURL = address
		default:
			messages.WriteString(line)
		}
	}
	fmt.Fprint(os.Stderr, &messages)
	return nil
}

// forward shows the server's messages, except for its final verdict, which the test has already checked.
func forward(running context.Context, output *bufio.Reader) {
	for {
		line, err := output.ReadString('\n')
		if err != nil {
			return
		}
		if running.Err() == nil {
			fmt.Fprint(os.Stderr, line)
		}
	}
}

// findBinary returns $TRIAL, or else the command trial-kafka or trial on PATH.
func findBinary() (string, error) {
	if override := os.Getenv("TRIAL"); override != "" {
		return override, nil
	}
	if path, err := exec.LookPath("trial-kafka"); err == nil {
		return path, nil
	}
	for _, directory := range filepath.SplitList(os.Getenv("PATH")) {
		// As in exec.LookPath, a relative entry must not select a program in the working directory.
		if !filepath.IsAbs(directory) {
			continue
		}
		// Twisted also installs a command `trial`, which prints "Twisted version".
		path := filepath.Join(directory, "trial")
		version, err := exec.Command(path, "--version").Output()
		if err == nil && strings.HasPrefix(string(version), "trial ") {
			return path, nil
		}
	}
	return "", errors.New("the Trial binary is missing: put trial-kafka or trial on PATH, or set TRIAL to its path")
}
