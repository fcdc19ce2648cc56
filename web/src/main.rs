//! The program of the lab.

fn main() {
    zebu_web::root::start();
}
