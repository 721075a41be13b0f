// A browser's script that listens to one of the relays in this folder. Serve it from the relay's origin.
function listen() {
  const events = new EventSource("/rooms/7");
  events.addEventListener("reload", () => console.log("load the room's state now"));
  events.onmessage = ({ data }) => console.log(JSON.parse(data));
  events.onerror = () => {
    // EventSource reconnects by itself, but not after an error status, such as a proxy's 502.
    if (events.readyState === EventSource.CLOSED) setTimeout(listen, 5_000);
  };
}
listen();
