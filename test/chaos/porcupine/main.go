// Checks a history of operations on pairs of registers for linearizability.
//
// The standard input is a JSON array of operations. Each line of the output names a pair and its
// verdict: Ok, Illegal, or Unknown if the search took too long.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

// An operation reads and then writes, in one step. Null stands for a register that it leaves alone.
type operation struct {
	Pair   string
	Call   int64
	Return int64
	Read   [2]*int64
	Write  [2]*int64
}

type registers [2]int64

func step(state, input, _ any) (bool, any) {
	values, op := state.(registers), input.(operation)
	for i := range values {
		if op.Read[i] != nil && *op.Read[i] != values[i] {
			return false, state
		}
		if op.Write[i] != nil {
			values[i] = *op.Write[i]
		}
	}
	return true, values
}

func main() {
	var all []operation
	if err := json.NewDecoder(os.Stdin).Decode(&all); err != nil {
		log.Fatal(err)
	}
	byPair := map[string][]porcupine.Operation{}
	for _, op := range all {
		byPair[op.Pair] = append(byPair[op.Pair], porcupine.Operation{Input: op, Call: op.Call, Return: op.Return})
	}
	model := porcupine.Model{Init: func() any { return registers{} }, Step: step}
	for pair, history := range byPair {
		fmt.Println(pair, porcupine.CheckOperationsTimeout(model, history, time.Minute))
	}
}
