// The driver of go-redis: see ../matrix.test.ts.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

func round(client *redis.ClusterClient, value string) string {
	for n := range 20 {
		key := fmt.Sprintf("{%d}go", n)
		if err := client.Set(context.Background(), key, value, 0).Err(); err != nil {
			return "error " + err.Error()
		}
		if found, err := client.Get(context.Background(), key).Result(); err != nil {
			return "error " + err.Error()
		} else if found != value {
			return "wrong"
		}
	}
	return "ok"
}

func main() {
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{"127.0.0.1:" + os.Args[1]}})
	for n := 0; ; n++ {
		fmt.Println(round(client, fmt.Sprint(n)))
		time.Sleep(10 * time.Millisecond)
	}
}
