package trialkafka

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// claim keeps the tests of other processes from a joined cluster, because `go test` runs packages side by side.
// It creates an empty file with the process id in its name, and then looks for those of other processes. Of two
// processes, at least one sees the other. The claim ends with release, or with the process.
func claim(controlURL string) (release func(), err error) {
	// Under `trial test`, seeds run side by side with equal addresses, but each has its own directory.
	parent := cmp.Or(os.Getenv("TRIAL_INSTANCE_DIR"), os.TempDir())
	directory := filepath.Join(parent, fmt.Sprint("trial-kafka-", os.Getuid()))
	prefix := url.QueryEscape(controlURL) + "+"
	// Errors are ignored, because tests that run one at a time must also work without a writable directory.
	_ = os.MkdirAll(directory, 0o700)
	own := filepath.Join(directory, prefix+strconv.Itoa(os.Getpid()))
	if file, err := os.OpenFile(own, os.O_CREATE|os.O_EXCL, 0o600); err == nil {
		_ = file.Close()
	}
	release = func() { _ = os.Remove(own) }
	entries, _ := os.ReadDir(directory)
	for _, entry := range entries {
		suffix, sameCluster := strings.CutPrefix(entry.Name(), prefix)
		pid, err := strconv.Atoi(suffix)
		if !sameCluster || err != nil || pid == os.Getpid() {
			continue
		}
		if isRunning(pid) {
			release()
			return nil, fmt.Errorf("the joined cluster is in use by a test in process %d: pass -p 1 to `go test`", pid)
		}
		_ = os.Remove(filepath.Join(directory, entry.Name()))
	}
	return release, nil
}

// isRunning returns whether this user has a process with that id.
func isRunning(pid int) bool {
	process, err := os.FindProcess(pid)
	if err != nil {
		return false
	}
	defer process.Release()
	return process.Signal(syscall.Signal(0)) == nil
}
