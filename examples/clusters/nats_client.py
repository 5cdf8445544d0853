"""Publishes each value on a subject of its own, and reads the subjects of the stream."""
import asyncio
import nats
import history

ERRORS = (OSError, asyncio.TimeoutError, nats.errors.Error)
loop = asyncio.new_event_loop()
has_stream = False

async def ignore(error):
    pass

async def call(server, value):
    global has_stream
    async with asyncio.timeout(1):
        connection = await nats.connect(server, allow_reconnect=False, error_cb=ignore)
    async with connection:
        # If the server closes during the handshake, nats-py 2.9.0 loops forever at the next await.
        if not connection.is_connected:
            raise ConnectionResetError
        stream = connection.jetstream(timeout=1)
        if not has_stream:
            await stream.add_stream(name="test", subjects=["x.*", "barrier"], num_replicas=3)
            has_stream = True
        if value:
            return await stream.publish(f"x.{value}")
        # Stream information may be stale, so it counts only if it includes a new message.
        barrier = await stream.publish("barrier")
        state = (await stream.stream_info("test", subjects_filter="x.*")).state
        if state.last_seq < barrier.seq:
            raise nats.errors.Error("stale")
        return sorted(int(subject[2:]) for subject in state.subjects or [])

def perform(server, value=None):
    return loop.run_until_complete(call(server, value))

history.run(["j1", "j2", "j3"], ERRORS, read=perform, add=perform)
