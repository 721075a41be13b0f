// Tests that run the Go toolchain on the packages in testdata.

package hedgerow_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// runGo runs a verb of the command go, for which the file at path has this source.
func runGo(t *testing.T, path, source, verb string, flags ...string) (output string, err error) {
	folder := t.TempDir()
	file, overlay := filepath.Join(folder, filepath.Base(path)), filepath.Join(folder, "overlay.json")
	must(0, os.WriteFile(file, []byte(source), 0o600))
	must(0, os.WriteFile(overlay, must(json.Marshal(map[string]any{"Replace": map[string]string{path: file}})), 0o600))
	command := exec.Command("go", verb, "-overlay", overlay)
	command.Args = append(append(command.Args, flags...), "./"+filepath.Dir(path))
	text, err := command.CombinedOutput()
	return string(text), err
}

func TestVetRefusesEachWrongCall(t *testing.T) {
	const path = "testdata/wrongcalls/calls.go"
	source := string(must(os.ReadFile(path)))
	// vet stops at the first error of types, and the compiler lists all.
	listed, _ := runGo(t, path, source, "build", "-gcflags=-e")
	var correct strings.Builder
	for i, line := range strings.Split(source, "\n") {
		isWrong := strings.HasSuffix(line, "// wrong")
		expect(t, []any{line, strings.Contains(listed, fmt.Sprintf("calls.go:%d:", i+1))}, []any{line, isWrong})
		if !isWrong {
			correct.WriteString(line + "\n")
		}
	}
	refusal, err := runGo(t, path, source, "vet")
	expect(t, []bool{err != nil, strings.Contains(refusal, `cannot use "10"`)}, "[true true]")
	expect(t, fmt.Sprint(runGo(t, path, correct.String(), "vet")), "<nil>")
}

var (
	leafTypes = strings.Fields(`bool string int int8 uint64 float32 float64 []byte any time.Time time.Time time.Duration
		json.RawMessage json.Number netip.Addr Stamp`)
	keyTypes   = strings.Fields("string string int uint8 time.Time netip.Addr")
	tagOptions = []string{"", "", ",omitempty", ",omitzero", ",string"}
)

func pick(random *rand.Rand, from []string) string { return from[random.IntN(len(from))] }

// randomType returns the source of a type.
func randomType(random *rand.Rand, depth int) string {
	if depth == 0 || random.IntN(4) == 0 {
		return pick(random, leafTypes)
	}
	if container := pick(random, []string{"", "", "*", "*", "[]", "[2]", "map[" + pick(random, keyTypes) + "]"}); container != "" {
		return container + randomType(random, depth-1)
	}
	return randomStruct(random, depth)
}

func randomStruct(random *rand.Rand, depth int) string {
	fields := make([]string, 1+random.IntN(3))
	for i := range fields {
		fields[i] = fmt.Sprintf("F%d %s `json:\"f%[1]d%[3]s\"`", i, randomType(random, depth-1), pick(random, tagOptions))
	}
	return "struct{" + strings.Join(fields, "; ") + "}"
}

// Type parameters need declared types, so this test writes their source. testdata/stateproperties has the checks.
func TestGeneratedStatesAndCallsKeepTheirValuesOrTheUserIsTold(t *testing.T) {
	seed, count := must(strconv.ParseUint(cmp.Or(os.Getenv("TEST_SEED"), "0"), 10, 64)), 12
	if os.Getenv("HEDGEROW_LONG") == "1" {
		count = 100
	}
	source := "package stateproperties\n\nimport (\"encoding/json\"; \"net/netip\"; \"testing\"; \"time\")\n\n" +
		"var _ = []any{json.Valid, netip.Addr{}, time.UTC}\n\nfunc TestGeneratedTypes(t *testing.T) {\n"
	for i := range uint64(count) {
		source += fmt.Sprintf("\tcheckType[%s](t, %d)\n", randomStruct(rand.New(rand.NewPCG(seed+i, 0)), 4), seed+i)
	}
	source += "\texpectMostWereCompared(t)\n\texpectEachOutcomeOfCalls(t)\n}\n"
	output, err := runGo(t, "testdata/stateproperties/generated_test.go", source, "test", "-count=1", "-vet=off", "-v", "-gcflags=-N -l")
	t.Log(output)
	expect(t, []any{err, strings.Contains(output, "--- PASS: TestGeneratedTypes")}, "[<nil> true]")
}
