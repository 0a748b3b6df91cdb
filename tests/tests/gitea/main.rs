//! Muster on a real Gitea and a real MySQL: `make test-gitea`. The tests of the stand-in for GitHub share this binary: `make test-github`.

mod contract;
mod day;
mod gateway;
mod github;
mod held_push;
mod journeys;
mod killed;
mod large;
mod local_server;
mod outages;
mod people;
mod protection;
mod races;
mod serve;
mod site;
mod uncertain_merges;
