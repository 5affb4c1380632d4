use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex};

use tokio::net::UdpSocket;

use crate::free_port;

/// A UDP network between nodes on this machine, which can be partitioned.
#[derive(Clone, Debug, Default)]
pub struct Network {
    /// Partition of each node; 0 without an entry.
    sides: Arc<Mutex<HashMap<SocketAddr, usize>>>,
}

/// Returns a free address of the loopback interface.
pub fn free_address() -> SocketAddr {
    (Ipv4Addr::LOCALHOST, free_port()).into()
}

impl Network {
    /// Partitions the network. Each list contains the addresses of nodes that can reach each other.
    ///
    /// # Panics
    /// If another thread panicked while it used the network.
    pub fn divide(&self, sides: &[&[SocketAddr]]) {
        let mut known = self.sides.lock().expect("no panic");
        known.clear();
        for (side, nodes) in sides.iter().enumerate() {
            known.extend(nodes.iter().map(|node| (*node, side)));
        }
    }

    /// Ends the partition.
    ///
    /// # Panics
    /// If another thread panicked while it used the network.
    pub fn heal(&self) {
        self.divide(&[]);
    }

    /// Whether two nodes can reach each other.
    fn connects(&self, one: SocketAddr, other: SocketAddr) -> bool {
        let sides = self.sides.lock().expect("no panic");
        let side = |node| sides.get(&node).copied().unwrap_or_default();
        side(one) == side(other)
    }

    /// Starts a relay in front of `node` and returns its address. Responses come from the same
    /// address.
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
        if !network.connects(from, node) {
            continue;
        }
        let socket = match behind.get(&from) {
            Some(socket) => Arc::clone(socket),
            None => {
                let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await;
                let socket = Arc::new(socket.expect("a socket"));
                socket.connect(node).await.expect("an address");
                let network = network.clone();
                let front = Arc::clone(&front);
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
            && network.connects(node, to)
        {
            let _lost = front.send_to(&datagram[..length], to).await;
        }
    }
}
