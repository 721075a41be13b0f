// A game as a durable actor.
package main

import (
	"context"
	"os/signal"
	"syscall"
	"time"

	"hedgerow"
)

type Game struct {
	Player string `json:"player"`
	Turns  int    `json:"turns"`
}

func move(ctx context.Context, game *Game, data []byte, step *hedgerow.Step) ([]byte, error) {
	if string(data) != game.Player {
		return nil, hedgerow.Reject("not_your_turn", "wait for "+game.Player)
	}
	return nil, nextTurn(ctx, game, step)
}

func nextTurn(_ context.Context, game *Game, step *hedgerow.Step) error {
	game.Player = map[string]string{"x": "o", "o": "x"}[game.Player]
	if game.Turns++; game.Turns < 9 {
		step.SetAlarm(20 * time.Second)
	} else {
		step.Delete()
	}
	return nil
}

func main() {
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	games := hedgerow.KeyState[Game]{Initial: Game{Player: "x"}, OnMessage: move, OnAlarm: nextTurn}
	node, err := hedgerow.Attach(ctx, "http://127.0.0.1:9090", hedgerow.AttachConfig{KeyStates: hedgerow.KeyStates{"games/": games}})
	if err != nil {
		panic(err)
	}
	defer node.Close()
	<-ctx.Done()
}
