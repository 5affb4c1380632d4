use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};

use tokio::net::UdpSocket;

use crate::free_port;

/// A UDP network between nodes on this machine. It can be partitioned, and it records delivered datagrams.
#[derive(Clone, Debug, Default)]
pub struct Network(Arc<Mutex<State>>);

/// Largest number of recorded datagrams.
const MAX_RECORDED: usize = 100_000;

#[derive(Debug, Default)]
struct State {
    /// Partition of each node; 0 without an entry.
    sides: HashMap<SocketAddr, usize>,
    carried: Vec<(SocketAddr, Vec<u8>)>,
}

/// Returns a free address of the loopback interface.
#[must_use]
pub fn free_address() -> SocketAddr {
    (Ipv4Addr::LOCALHOST, free_port()).into()
}

impl Network {
    /// Partitions the network. Each list contains the addresses of nodes that can reach each other.
    ///
    /// # Panics
    /// If another thread panicked while it used the network.
    pub fn divide(&self, sides: &[&[SocketAddr]]) {
        let mut state = self.0.lock().expect("no panic");
        state.sides.clear();
        for (side, nodes) in sides.iter().enumerate() {
            state.sides.extend(nodes.iter().map(|node| (*node, side)));
        }
    }

    /// Ends the partition.
    ///
    /// # Panics
    /// If another thread panicked while it used the network.
    pub fn heal(&self) {
        self.divide(&[]);
    }

    /// Returns the datagrams that were delivered since the last call, each with its receiver.
    ///
    /// # Panics
    /// If another thread panicked while it used the network.
    pub fn carried(&self) -> Vec<(SocketAddr, Vec<u8>)> {
        std::mem::take(&mut self.0.lock().expect("no panic").carried)
    }

    /// Whether a datagram is delivered. If so, records it.
    fn delivers(&self, from: SocketAddr, to: SocketAddr, datagram: &[u8]) -> bool {
        let mut state = self.0.lock().expect("no panic");
        let side = |node| state.sides.get(&node).copied().unwrap_or_default();
        let delivers = side(from) == side(to);
        if delivers && state.carried.len() < MAX_RECORDED {
            state.carried.push((to, datagram.to_vec()));
        }
        delivers
    }

    /// Starts a relay in front of `node` and returns its address. Responses come from the same address.
    ///
    /// # Panics
    /// If there is no free address.
    pub async fn reach(&self, node: SocketAddr) -> SocketAddr {
        let front = UdpSocket::bind(free_address()).await.expect("a socket");
        let address = front.local_addr().expect("an address");
        tokio::spawn(relay(self.clone(), Arc::new(front), node));
        address
    }
}

async fn relay(network: Network, front: Arc<UdpSocket>, node: SocketAddr) {
    let mut behind: HashMap<SocketAddr, Arc<UdpSocket>> = HashMap::new();
    let mut datagram = vec![0; 65_536];
    while let Ok((length, from)) = front.recv_from(&mut datagram).await {
        if !network.delivers(from, node, &datagram[..length]) {
            continue;
        }
        let socket = match behind.get(&from) {
            Some(socket) => Arc::clone(socket),
            None => {
                let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await;
                let socket = Arc::new(socket.expect("a socket"));
                socket.connect(node).await.expect("an address");
                let (network, front) = (network.clone(), Arc::clone(&front));
                tokio::spawn(responds(network, Arc::clone(&socket), front, (node, from)));
                behind.insert(from, Arc::clone(&socket));
                socket
            }
        };
        // If the node is down, the datagram is lost.
        let _lost = socket.send(&datagram[..length]).await;
    }
}

async fn responds(
    network: Network,
    behind: Arc<UdpSocket>,
    front: Arc<UdpSocket>,
    (node, to): (SocketAddr, SocketAddr),
) {
    let mut datagram = vec![0; 65_536];
    loop {
        if let Ok(length) = behind.recv(&mut datagram).await
            && network.delivers(node, to, &datagram[..length])
        {
            let _lost = front.send_to(&datagram[..length], to).await;
        }
    }
}
