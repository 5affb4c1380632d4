//! The new features are used after an upgrade, and their data goes through a rollback and a second
//! upgrade.
//!
//! The requests are in the scripts of `compatibility/rollback`.

use stanchion_testkit::in_repository;

use super::super::script::{self, Variables};
use super::super::shop::SampleShop;
use crate::server::Server;

/// The ids that the new release has handed out.
pub(super) struct NewFeatures<'a> {
    shop: &'a SampleShop,
    variables: Variables,
}

impl<'a> NewFeatures<'a> {
    /// Uses the features on a server of the new release.
    pub(super) async fn start_using(shop: &'a SampleShop, server: &Server) -> Self {
        let mut features = Self {
            shop,
            variables: Variables::new(),
        };
        features.run("upgraded.txt", server).await;
        features
    }

    pub(super) async fn check_after_rollback(&mut self, server: &Server) {
        self.run("rolled_back.txt", server).await;
    }

    pub(super) async fn check_after_second_upgrade(&mut self, server: &Server) {
        self.run("upgraded_again.txt", server).await;
    }

    async fn run(&mut self, name: &str, server: &Server) {
        let path = in_repository("compatibility/rollback").join(name);
        script::run(&path, self.shop, server, &mut self.variables).await;
    }
}
