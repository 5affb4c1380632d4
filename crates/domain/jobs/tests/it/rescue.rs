use proptest::prelude::*;
use stanchion_jobs::backend::RescueRules;
use stanchion_jobs::rescue::{LostLease, after_lost_lease};
use stanchion_jobs::{Policy, Reason, State};

fn policy(max_lost_leases: u16) -> Policy {
    Policy {
        max_lost_leases,
        ..Policy::default()
    }
}

proptest! {
    #[test]
    fn the_next_step_is_a_transition_and_limits_are_respected(
        max_losses in 1_u16..1000, lone_losses in 0_u32..2000, had_started: bool, leases in 1_u32..5,
        cancel_requested: bool, crashes_to_quarantine in 1_u32..5,
    ) {
        let policy = policy(max_losses);
        let lost = LostLease { policy: &policy, lone_losses, had_started, leases, cancel_requested };
        let rescue = after_lost_lease(&lost, RescueRules { crashes_to_quarantine, ..RescueRules::default() });
        let to = State::Running.after(rescue.event).unwrap();
        prop_assert_eq!(to.is_final(), rescue.reason.is_some());
        // A job is given up exactly if it was alone too often, and is poison only if it had
        // started.
        let is_last = leases == 1 && lone_losses >= u32::from(max_losses);
        prop_assert_eq!(to.is_final(), is_last || cancel_requested);
        prop_assert_eq!(rescue.reason == Some(Reason::Poison), is_last && had_started);
        prop_assert_eq!(rescue.crashes >= crashes_to_quarantine, is_last && had_started);
        prop_assert_eq!(rescue.suspected, had_started);
        prop_assert!((1..leases.max(2)).contains(&rescue.group_limit));
    }
}
