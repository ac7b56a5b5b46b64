# The traffic of encryption.test.ts, and its capture. Node has no packet sockets.
import json, signal, socket, sys, threading, time

PORT = 9000
TEXT = b"readable-payload"
# Fills the MTU of a container on an unencrypted network.
DATAGRAM_BYTES = 1450 - 28
# A datagram counts as lost when this many later ones have been sent.
WINDOW = 200


def start(function):
    threading.Thread(target=function, daemon=True).start()


def serve():
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
    udp.bind(("", PORT))

    def echo():
        while True:
            udp.sendto(*udp.recvfrom(2048))

    start(echo)
    connection, _ = socket.create_server(("", PORT)).accept()
    while data := connection.recv(65536):
        connection.sendall(data)


def send(address):
    totals = {"returned": 0, "lost": 0, "exchanges": 0}
    while (tcp := socket.socket()).connect_ex((address, PORT)) != 0:
        time.sleep(0.2)
    udp = socket.socket(type=socket.SOCK_DGRAM)
    udp.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
    returned = set()

    def receive():
        while True:
            returned.add(int(udp.recv(2048)[:10]))
            totals["returned"] += 1

    def exchange():
        data = TEXT * 300
        while True:
            tcp.sendall(data)
            assert tcp.recv(len(data), socket.MSG_WAITALL) == data
            totals["exchanges"] += 1
            time.sleep(0.1)

    start(receive)
    start(exchange)
    for number in range(10**9):
        udp.sendto((b"%10d" % number + TEXT * 100)[:DATAGRAM_BYTES], (address, PORT))
        totals["lost"] += number >= WINDOW and number - WINDOW not in returned
        if number % 20 == 0:
            sys.stdout.write(json.dumps(totals) + "\n")
            sys.stdout.flush()
        time.sleep(0.01)


def capture():
    counts = {"clear": 0, "encrypted": 0}
    # With a protocol, the socket would receive the packets of all interfaces until it is bound.
    packets = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, 0)
    packets.bind(("eth0", 3))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(print(json.dumps(counts))))
    print("ready", flush=True)
    while True:
        packet = packets.recv(65536)
        port = int.from_bytes(packet[22:24], "big") if packet[9] == socket.IPPROTO_UDP else 0
        counts["clear"] += TEXT in packet
        counts["encrypted"] += port == 7453 and packet[6] & 0x1F == packet[7] == 0


{"serve": serve, "send": send, "capture": capture}[sys.argv[1]](*sys.argv[2:])
