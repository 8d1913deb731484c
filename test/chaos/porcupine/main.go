// Checks a history of operations on pairs of registers for linearizability.
//
// The standard input is a JSON array of operations. Each line of the output names a pair and its
// verdict: Ok, Illegal, or Unknown if the search took too long.
package main

import (
	"encoding/json/v2"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

// An operation reads and then writes, in one step. Null stands for a register that it leaves alone.
type operation struct {
	Pair   string    `json:"pair"`
	Call   int64     `json:"call"`
	Return int64     `json:"return"`
	Read   [2]*int64 `json:"read"`
	Write  [2]*int64 `json:"write"`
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
	if err := json.UnmarshalRead(os.Stdin, &all, json.RejectUnknownMembers(true)); err != nil {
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
